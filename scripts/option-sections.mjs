/** Lays out the page of options: a section for each command, and named groups for the options that commands share. */
import assert from 'node:assert/strict';
import { createProgram } from '../packages/cli/src/program.ts';
import { flagName, valueName } from '../packages/program/src/command.ts';
import { withLogOptions } from '../packages/program/src/log/service-logger.ts';
import { slugOf } from '../site/pages.mjs';

export const optionsByCommand = new Map();
for (const { name, load } of createProgram().commands) {
  const command = await load();
  const { options } = command.service === undefined ? command : withLogOptions(command);
  optionsByCommand.set(name, Object.values(options));
}

/** Commands share an option if only its default differs. One flag can mean different things in other commands. */
const identityOf = ({ flag, env, description }) => JSON.stringify([flag, env, description]);

/** The options with these flags, as `command` defines them. */
const optionsOf = (command, flags) =>
  flags
    .split(' ')
    .map(
      (flag) =>
        optionsByCommand.get(command).find((option) => flagName(option) === flag) ??
        assert.fail(`herald ${command} has no ${flag}`),
    );

const groups = Object.entries({
  'Member options': [
    ...optionsOf(
      'elector',
      '--join --advertise --id --cluster --listen --http-listen --dns-listen',
    ),
    ...optionsOf('elector', '--connections-per-address-max'),
  ],
  'Election options': [
    ...optionsOf('elector', '--metadata --priority --preempt-delay --survive-outage'),
    ...optionsOf('elector', '--allow-foreign --signing-key --state'),
  ],
  'Health check options': optionsOf(
    'elector',
    '--check-command --check-interval --check-timeout --check-failures',
  ),
  'Options for run and once': optionsOf(
    'run',
    '--ttl --timezone --stop-signal --stop-timeout --kill-mode --finish-timeout',
  ),
  'Options for status and top': optionsOf('status', '--election --timeout --lost-for'),
  'Query options': [
    ...optionsOf('leader', '--join --election --timeout --json --address-map'),
    ...optionsOf('history', '--etcd --cluster'),
  ],
  'Security options': optionsOf(
    'elector',
    '--keys --insecure --tls-ca --tls-cert --tls-key --trusted-keys',
  ),
  'etcd options': optionsOf('elector', '--etcd --prefix --etcd-wait'),
  'etcd credentials': optionsOf(
    'elector',
    '--etcd-ca --etcd-cert --etcd-key --etcd-username --etcd-password-file',
  ),
  'Log options': optionsOf('elector', '--log-level --log-format'),
});

const grouped = new Set(groups.flatMap(([, options]) => options.map(identityOf)));

/** For each option's identity, the commands that take it, with their defaults. */
const usesByIdentity = Map.groupBy(
  [...optionsByCommand].flatMap(([command, options]) =>
    options.map((option) => ({ command, option })),
  ),
  ({ option }) => identityOf(option),
);

const usesOf = (option) => usesByIdentity.get(identityOf(option));

export function commandSections() {
  return [...optionsByCommand]
    .filter(([, options]) => options.length > 0)
    .map(([command, options]) => {
      const own = options.filter((option) => !grouped.has(identityOf(option)));
      for (const option of own)
        assert.equal(usesOf(option).length, 1, `${option.flag} of ${command} needs a shared group`);
      const links = groups.flatMap((group) => linkTo(group, command) ?? []);
      const shared = links.length > 0 ? `Shared: ${links.join(', ')}.` : '';
      const parts = [`### herald ${command}`, own.map(itemOf).join('\n'), shared];
      return parts.filter(Boolean).join('\n\n');
    });
}

/** Names the flags if the command takes only a part of the group. Undefined if it takes none. */
function linkTo([title, options], command) {
  const taken = options.filter((option) => usesOf(option).some((use) => use.command === command));
  if (taken.length === 0) return undefined;
  const link = `[${title}](#${slugOf(title)})`;
  if (taken.length === options.length) return link;
  return `${link} (${taken.map((option) => `\`${flagName(option)}\``).join(', ')})`;
}

export const sharedSections = () =>
  groups.map(([title, options]) => `### ${title}\n\n${options.map(itemOf).join('\n')}`);

function itemOf(option) {
  const forms = [option.flag, option.env].filter(Boolean).map((form) => `\`${form}\``);
  const isList = option.repeatable === true && valueName(option) !== undefined;
  const byDefault = Map.groupBy(usesOf(option), (use) => [use.option.default ?? []].flat().join());
  const defaults = [...byDefault]
    .filter(([value]) => value !== '')
    .map(([value, uses]) => {
      const commands = uses.map(({ command }) => command).join(', ');
      return `\`${value}\`${byDefault.size > 1 ? ` (${commands})` : ''}`;
    });
  return [
    `- ${forms.join(', ')}${isList ? ' (repeatable)' : ''}:`,
    `${withCode(option.description.replace('; default:', '. Default:'))}.`,
    ...(defaults.length > 0 ? [`Default: ${defaults.join(', ')}.`] : []),
  ].join(' ');
}

/** A quoted word or command, a quoted schedule, a flag, a URL, a path or a variable. */
const codeInText =
  /"[^"]+"|'\d[^']+'|--[a-z-]+|\w+:\/\/[^\s,]*[^\s,.]|(?<= )\/[a-z]\w*|\b[A-Z]+_[A-Z_]+\b/g;

/** Converts a text for the terminal to Markdown. */
export const withCode = (text) =>
  text.replaceAll(codeInText, (code) => `\`${code.replaceAll(/^["']|["']$/g, '')}\``);
