/** The remedies that `status` and `doctor` share for a member that runs, but whose keys this command does not accept. */
import { HeraldClientError } from '@herald/client';
import { connectionFailureOf } from '@herald/wire';

export const keyRemedies = {
  untrusted:
    "this command's trusted-keys.pem lacks the key that signed the record. Copy the newest folders of herald certs to " +
    'all machines, including this one. Herald needs no restart. If that key was removed on purpose, stop the elector that still has it',
  expired:
    'renew the certificate, for example with herald certs, and copy the new folder to that member. ' +
    'If it has not expired, correct the clock of this machine',
  'not-yet-valid':
    'correct the clock of this machine. If it is right, correct the clock of the machine that issued the certificate, and issue a new one',
} as const;

export type KeyFailure = keyof typeof keyRemedies;

export function keyFailureOf(error: unknown): KeyFailure | undefined {
  if (error instanceof HeraldClientError && error.code === 'UNTRUSTED') return 'untrusted';
  const failure = connectionFailureOf(error);
  return failure === 'expired' || failure === 'not-yet-valid' ? failure : undefined;
}
