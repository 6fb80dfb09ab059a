/** The texts of `--help`: options under their headings, each with variable and default, within 80 columns. */
import { flagName, operandsOf, valueName, type Command, type CommandOption } from './command.ts';
import { processLimits } from './limits.ts';
import { exitCodeHelp } from './process-error.ts';

/** Longer terms have a line of their own, so that there is room for descriptions. */
const termColumnsMax = 28;

export interface NamedCommand {
  readonly name: string;
  readonly summary: string;
  /** Heading in `--help`; default: `Commands`. */
  readonly group?: string;
}

/**
 * The text of `herald --help`.
 * @param commands All commands, or those under one word, such as `keys`.
 */
export function programHelp(
  program: string,
  summary: string,
  commands: readonly NamedCommand[],
): string {
  const width = Math.max(...commands.map(({ name }) => name.length));
  return paragraphs([
    `Usage: ${program} <command> [options]`,
    wrap(summary, 0),
    ...underHeadings(commands, 'Commands', (each) => formatRow(each.name, each.summary, width)),
    `Run "${program} help <command>" for its options.`,
    ...generalHelp,
  ]);
}

export function commandHelp(program: string, command: Command): string {
  const options = Object.values(command.options);
  const examples = (command.examples ?? []).map((example) => `  ${example}`);
  return paragraphs([
    `Usage: ${program} ${command.name} [options] ${operandsOf(command)}`.trimEnd(),
    wrap(command.description, 0),
    ...underHeadings(options, 'Options', (option) => formatRow(option.flag, describe(option))),
    ...(examples.length === 0 ? [] : [['Examples:', ...examples].join('\n')]),
    // A program with a single command has no separate `--help` page, so add the general help here.
    ...(command.name === ''
      ? generalHelp
      : [`${program} --help explains exit statuses and variables.`]),
  ]);
}

/** One paragraph for each group, in the order of their first items. */
function underHeadings<Item extends { readonly group?: string }>(
  items: readonly Item[],
  defaultHeading: string,
  format: (item: Item) => string,
): readonly string[] {
  const groups = Map.groupBy(items, ({ group }) => group ?? defaultHeading);
  return [...groups].map(([heading, rows]) => [`${heading}:`, ...rows.map(format)].join('\n'));
}

const generalHelp = [
  wrap(
    'Flags override environment variables. Repeatable options also take comma-separated values. Use ' +
      '--no-<switch> to turn off a switch that a variable has set.',
    0,
  ),
  exitCodeHelp,
];

function describe(option: CommandOption): string {
  const notes: string[] = [];
  if (option.repeatable === true) {
    notes.push(option.mayHoldCommas === true ? 'repeatable, one value per flag' : 'repeatable');
  }
  if (option.env !== undefined) notes.push(option.env);
  const isSwitch = valueName(option) === undefined;
  const value = option.repeatable === true ? option.default?.join(',') : option.default;
  if (value !== undefined && value !== '') {
    if (option.secret !== true) notes.push(`default: ${value}`);
  } else if (option.repeatable !== true && option.optional !== true && !isSwitch) {
    notes.push('required');
  }
  return notes.length === 0 ? option.description : `${option.description} (${notes.join(', ')})`;
}

function formatRow(term: string, description: string, width = termColumnsMax): string {
  const indent = width + 4;
  const text = wrap(description, indent);
  const first = `  ${term.padEnd(width)}  `;
  return term.length > width ? `  ${term}\n${' '.repeat(indent)}${text}` : `${first}${text}`;
}

/** Breaks lines between words. All lines but the first are indented. */
function wrap(text: string, indent: number): string {
  const lines = [''];
  for (const word of text.split(' ')) {
    const line = lines.at(-1) ?? '';
    if (line !== '' && indent + line.length + 1 + word.length > processLimits.helpColumns) {
      lines.push(word);
    } else {
      lines[lines.length - 1] = line === '' ? word : `${line} ${word}`;
    }
  }
  return lines.join(`\n${' '.repeat(indent)}`);
}

function paragraphs(all: readonly string[]): string {
  return `${all.join('\n\n')}\n`;
}

export function flagsOf({ options }: Command): readonly string[] {
  return [...Object.values(options).map(flagName), '--help'];
}
