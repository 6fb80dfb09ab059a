/**
 * etcd's keys and values are bytes, and other users may store any bytes. Herald handles them as
 * strings without losing a bit: UTF-8 is decoded as usual, and in anything else each byte from 0x80
 * on becomes a lone surrogate, U+DC80 to U+DCFF. Valid UTF-8 never decodes to a lone surrogate, so
 * two names never collide.
 */
import { isUtf8 } from 'node:buffer';

const escapeBase = 0xdc00;

/** With the `u` flag, the second half of a surrogate pair does not match. */
const escapedByte = /[\udc80-\udcff]/u;

export function fromBytes(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString();
  const units = Buffer.alloc(bytes.length * 2);
  bytes.forEach((byte, at) => units.writeUInt16LE(byte < 0x80 ? byte : escapeBase + byte, at * 2));
  return units.toString('utf16le');
}

/** The inverse of `fromBytes`. Latin-1 keeps the low byte of each code unit. */
export function toBytes(text: string): Buffer {
  return Buffer.from(text, isText(text) ? 'utf8' : 'latin1');
}

/** Whether the bytes were UTF-8. */
export function isText(text: string): boolean {
  return !escapedByte.test(text);
}

/** For logs and errors: bytes that are not text appear as `\xff`. */
export function readable(text: string): string {
  return text.replace(
    new RegExp(escapedByte, 'gu'),
    (each) => `\\x${(each.charCodeAt(0) - escapeBase).toString(16)}`,
  );
}
