/** The compiler runs this test: `npm run types` fails if a line that is marked as an error compiles. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { bool, choice, electionName, revision, uint32 } from './fields.ts';
import { codecOf } from './proto.ts';
import { kind, listOf, message, named, optional } from './schema.ts';

const partOfVersion = { lineage: uint32, epoch: revision, sequence: revision };
const version = { ...partOfVersion, renewal: uint32 };
const election = electionName;

describe('a table', () => {
  it('compiles only if it matches its message in the proto file', () => {
    const codec = codecOf('Version', message(version), 100);
    const value = { lineage: 1, epoch: 2n, sequence: 3n, renewal: 4 };
    assert.deepEqual(codec.decode(codec.encode(value)), value);
    codecOf('Version', message({ ...partOfVersion, count: named('renewal', uint32) }), 100);
    codecOf('Version', message({ ...version, kind: kind('version') }), 100);
    // @ts-expect-error -- a field that the proto file lacks
    codecOf('Version', message({ ...version, added: optional(bool) }), 100);
    // @ts-expect-error -- a field that the table lacks
    codecOf('Version', message(partOfVersion), 100);
    // @ts-expect-error -- another type
    codecOf('Version', message({ ...version, epoch: uint32 }), 100);

    const longer = optional(message({ ...version, added: bool }));
    const shorter = message(partOfVersion);
    codecOf('ConfirmRequest', message({ election, version: optional(message(version)) }), 100);
    // @ts-expect-error -- a nested field that the proto file lacks
    codecOf('ConfirmRequest', message({ election, version: longer }), 100);
    // @ts-expect-error -- a nested field that the table lacks
    codecOf('ConfirmRequest', message({ election, version: shorter }), 100);
    // @ts-expect-error -- a list for a single value
    codecOf('ConfirmRequest', message({ election, version: listOf(message(version), 1) }), 100);

    const orders = ['run', 'hold', 'release'] as const;
    codecOf('JobOrderRequest', message({ election, order: choice(orders) }), 100);
    // @ts-expect-error -- a value that the proto file lacks
    codecOf('JobOrderRequest', message({ election, order: choice([...orders, 'added']) }), 100);
    // @ts-expect-error -- a value that the table lacks
    codecOf('JobOrderRequest', message({ election, order: choice(['run', 'hold']) }), 100);
  });
});
