import { GetObjectCommand, PutObjectCommand, type S3Client } from '@aws-sdk/client-s3';
import { compareTokens, type FencingToken } from 'herald';

/** What a store answers if the object is no longer the one that was read. */
const changed = ['PreconditionFailed', 'ConditionalRequestConflict', 'NoSuchKey'];

/** Writes `{ lineage, epoch, value }`, or returns false if a later leadership has written. */
export async function fencedPut(
  store: S3Client,
  place: { Bucket: string; Key: string },
  value: unknown,
  { lineage, epoch }: FencingToken,
): Promise<boolean> {
  for (;;) {
    const held = await store.send(new GetObjectCommand(place)).catch((error: Error) => {
      if (error.name !== 'NoSuchKey') throw error;
    });
    const last = JSON.parse((await held?.Body?.transformToString()) ?? '{"lineage":0,"epoch":0}');
    if (compareTokens({ lineage, epoch }, last) < 0) return false;
    const condition = held?.ETag ? { IfMatch: held.ETag } : { IfNoneMatch: '*' };
    const Body = JSON.stringify({ lineage, epoch: String(epoch), value });
    try {
      await store.send(new PutObjectCommand({ ...place, ...condition, Body }));
      return true;
    } catch (error) {
      // Somebody has written or deleted it since: look again.
      if (!changed.includes((error as Error).name)) throw error;
    }
  }
}
