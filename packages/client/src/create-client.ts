/** Puts the platform under the client and the operator: gRPC, unless another transport is given. */
import { ifAny, takeFunction, takeObject } from '@herald/core';
import { optionCheck } from '@herald/wire';
import type { Credentials } from '@herald/wire';
import { createClientOver } from './client.ts';
import type { Client } from './client.ts';
import type { ClientOptions } from './client-options.ts';
import { checked, invalid } from './errors.ts';
import { openSecurity } from './grpc/grpc-security.ts';
import type { SecurityOptions } from './grpc/grpc-security.ts';
import { createGrpcTransportOver } from './grpc/grpc-transport.ts';
import { readGrpcFailure } from './grpc/grpc-work-failure.ts';
import { createOperatorOver } from './operator.ts';
import type { Operator, OperatorOptions } from './operator.ts';
import type { OperatorTransport, Transport } from './transport.ts';
import { firstOf, tolerant } from './work-failure.ts';
import { securityNames } from './option-names.ts';

/**
 * A client of one election. Nothing is asked before the first call.
 *
 * @throws HeraldClientError `INVALID_ARGUMENT` that names the option.
 */
export function createClient(options: ClientOptions): Client {
  const { transport, trustedKeys } = checked(() => takeObject(options, 'options'));
  const readFailure = checked(() => ifAny(options.readFailure, 'readFailure', takeFunction));
  const common = {
    ...options,
    readFailure: firstOf(
      ...(readFailure === undefined ? [] : [readFailure]),
      tolerant(readGrpcFailure),
    ),
  };
  if (transport) {
    if (typeof trustedKeys !== 'string')
      return createClientOver({ ...common, transport, trustedKeys });
    throw invalid(
      'trustedKeys',
      'must be what createTrustSet({ cluster, trustedKeys }) returned, beside a transport',
    );
  }
  const security = openSecurity(options, true);
  return withTransport(security, (ownTransport) =>
    createClientOver(
      { ...common, transport: ownTransport, trustedKeys: security.trust },
      async () => {
        await ownTransport[Symbol.asyncDispose]();
      },
    ),
  );
}

export type CreateOperatorOptions =
  OperatorOptions | (Omit<OperatorOptions, 'transport' | 'trustedKeys'> & SecurityOptions);

const checkOperatorNames = optionCheck<OperatorOptions & SecurityOptions>('createOperator', {
  ...securityNames,
  elector: true,
  transport: true,
  clock: true,
});

/**
 * Asks one elector, steps it down, and pauses it: what `herald` does for operators.
 *
 * @throws HeraldClientError `INVALID_ARGUMENT` when `elector` is no address, or it is not said how it is reached:
 *   by `keys`, `tls` or `insecure`.
 */
export function createOperator(options: CreateOperatorOptions): Operator {
  checked(() => takeObject(options, 'options'));
  checkOperatorNames(options);
  if ('transport' in options) return createOperatorOver(options);
  const security = openSecurity(options, false);
  return withTransport(security, (transport) =>
    createOperatorOver({ ...options, transport, trustedKeys: security.trust }),
  );
}

/** What is made disposes of the transport; if it cannot be made, nothing stays open. */
function withTransport<Made>(
  security: Credentials,
  make: (transport: Transport & OperatorTransport) => Made,
): Made {
  const transport = createGrpcTransportOver(security);
  try {
    return make(transport);
  } catch (error) {
    void transport[Symbol.asyncDispose]();
    throw error;
  }
}
