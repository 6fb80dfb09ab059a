/** A service beside an elector. It works only while that elector leads, and answers with its own address. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

export interface Service extends Disposable {
  readonly address: string;
  /** Calls for which the work was done. */
  readonly served: number;
}

/** @param electorUrl where the elector serves HTTP */
export async function startService(
  electorUrl: string,
  listen = { host: '127.0.0.1', port: 0 },
): Promise<Service> {
  let served = 0;
  const server = createServer((_request, response) => {
    void isOk(`${electorUrl}/leader`).then((isLeading) => {
      if (isLeading) served++;
      response.writeHead(isLeading ? 200 : 421).end(address);
    });
  }).listen(listen);
  await once(server, 'listening');
  const address = `${listen.host}:${(server.address() as AddressInfo).port}`;
  return {
    address,
    get served() {
      return served;
    },
    [Symbol.dispose]: () => {
      server.close();
      server.closeAllConnections();
    },
  };
}

/** Whether `url` answers with a success status. */
export function isOk(url: string): Promise<boolean> {
  return fetch(url).then(
    ({ ok }) => ok,
    () => false,
  );
}
