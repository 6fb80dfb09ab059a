import { once } from 'node:events';
import { request, type ClientRequest } from 'node:http';

/** Resolves when the server has read the head of a POST. The caller decides whether its body ever arrives. */
export async function beginUpload(address: string, path = '/payments'): Promise<ClientRequest> {
  const headers = { 'content-type': 'application/json', expect: '100-continue' };
  const upload = request(`http://${address}${path}`, { method: 'POST', headers });
  await once(upload, 'continue');
  return upload.on('error', () => undefined);
}
