/** The calls that the page's node makes to electors. */
import type { Address, ElectionName } from '@herald/core';
import {
  ElectorClient,
  insecureChannel,
  type History,
  type StatusResponse,
  type TlsKeeper,
} from '@herald/wire';

export interface AskElector {
  /** The status of all the elector's elections. */
  status(address: Address): Promise<StatusResponse>;
  /** Any elector can read the history of any election. */
  history(address: Address, election: ElectionName): Promise<History>;
}

const timeoutMs = 2_000;

type Call<Answer> = (
  client: ElectorClient,
  options: { readonly deadline: number },
  done: (error: Error | null, answer?: Answer) => void,
) => unknown;

/**
 * Uses a new connection for each question, because an idle one would be closed before the next question.
 *
 * @param tls Undefined: plain text
 */
export function createAskElector(tls: TlsKeeper | undefined): AskElector {
  const ask = <Answer>(address: Address, call: Call<Answer>): Promise<Answer> =>
    new Promise((resolve, reject) => {
      const client = new ElectorClient(address, tls?.channel('elector') ?? insecureChannel());
      // gRPC takes the deadline as a time of day, and converts it into a timer.
      const deadline = new Date().getTime() + timeoutMs;
      call(client, { deadline }, (error, answer) => {
        client.close();
        if (error === null && answer !== undefined) resolve(answer);
        else reject(error ?? new Error('no answer'));
      });
    });
  return {
    status: (address) =>
      ask(address, (client, options, done) =>
        client.status({ election: undefined }, options, done),
      ),
    history: (address, election) =>
      ask(address, (client, options, done) => client.getHistory({ election }, options, done)),
  };
}
