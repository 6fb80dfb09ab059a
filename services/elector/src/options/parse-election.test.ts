import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseElection } from './settings.ts';

function refusalOf(text: string): string {
  try {
    parseElection(text, 'elections');
  } catch (error) {
    return (error as Error).message;
  }
  return assert.fail(`${text} was accepted`);
}

test('the form that is suggested for an election is accepted', () => {
  for (const text of ['a:8080', 'a=8080', 'a:host:80', 'a:[::1]:80', 'a:own-address:80']) {
    const [, meant = ''] = /write (\S+)/.exec(refusalOf(text)) ?? [];
    assert.equal(parseElection(meant, 'elections').name, 'a', text);
  }
});

test('an election that no other form would mend is told the rule that it breaks', () => {
  for (const text of ['orders:drain', 'a:', 'a:b:c', ':80', 'a b:80', 'a b=80', 'a:99999']) {
    assert.match(refusalOf(text), /must start with a letter or digit/, text);
  }
  for (const text of ['a=99999', 'a=0']) assert.match(refusalOf(text), /must .*port/, text);
});
