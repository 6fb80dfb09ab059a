/** The tree as a table, for keyboards, screen readers, and people who look for a name. */
import type { VNode } from 'preact';
import { formatSpan } from '@herald/core/wording';
import type { Census, MemberSummary } from './contract.ts';
import type { Role } from './electors.ts';
import { counted } from './texts.ts';

/** More rows would take the browser seconds. The search finds the others. */
const rowsMax = 500;

/** `node-2` before `node-10`. */
const byName = new Intl.Collator('en', { numeric: true });

interface MemberTableProps {
  readonly members: readonly MemberSummary[];
  readonly roles: ReadonlyMap<string, Role>;
  readonly census: Census | undefined;
  readonly search: string;
}

export function MemberTable({ members, roles, census, search }: MemberTableProps): VNode {
  const entries = new Map(census?.entries.map((entry) => [entry.nodeId, entry]));
  const found = members
    .filter(({ id }) => id.includes(search))
    .map((member) => ({ ...member, entry: entries.get(member.id) }))
    .sort((a, b) => (a.entry?.hops ?? -1) - (b.entry?.hops ?? -1) || byName.compare(a.id, b.id));
  return (
    <div class="table">
      <table>
        <caption>
          {counted(found.length, 'member')}
          {found.length > rowsMax ? `, the first ${rowsMax} of them` : ''}
        </caption>
        <thead>
          <tr>
            {['Member', 'State', 'Role', 'Zone', 'Hops', 'Heard after', 'Heard from'].map(
              (name) => (
                <th scope="col">{name}</th>
              ),
            )}
          </tr>
        </thead>
        <tbody>
          {found.slice(0, rowsMax).map(({ id, role, standing, zone, entry }) => (
            <tr key={id} class={standing}>
              <th scope="row">{id}</th>
              <td>{standing}</td>
              <td>{roles.get(id) ?? role}</td>
              <td>{zone}</td>
              <td>{entry?.hops}</td>
              <td>{entry && formatSpan(entry.ageMs)}</td>
              <td>{entry?.parent}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
