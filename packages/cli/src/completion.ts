/** `herald completion` generates a completion script for a shell from the definitions of the commands. */
import {
  defineCommand,
  flagsOf,
  ProcessError,
  type Command,
  type ListedCommand,
} from '@herald/program';

export const completionCommand = (commands: readonly ListedCommand[]) =>
  defineCommand({
    name: 'completion',
    description: 'Prints a shell completion script for commands and flags.',
    operands: 'bash | zsh | fish',
    options: {},
    examples: [
      'source <(herald completion bash)',
      'source <(herald completion zsh)',
      'herald completion fish > ~/.config/fish/completions/herald.fish',
    ],
    run: async ({ operands: [shell], print }) => {
      const others = commands.filter(({ name }) => name !== 'completion');
      const loaded = await Promise.all(others.map(({ load }) => load()));
      if (shell === 'fish') print(fishScript(loaded));
      else if (shell === 'bash') print(bashScript(loaded));
      // zsh can use the completions of bash.
      else if (shell === 'zsh')
        print(`autoload -U +X bashcompinit && bashcompinit\n${bashScript(loaded)}`);
      else throw new ProcessError('BAD_CONFIGURATION', 'name your shell: bash, zsh or fish');
    },
  });

/** The first word of each command, without duplicates: `keys new` and `keys show` both give `keys`. */
function firstWords(commands: readonly Command[]): readonly string[] {
  const words = [
    ...commands.map(({ name }) => name.split(' ')[0] ?? ''),
    'completion',
    'help',
    'version',
  ];
  return [...new Set(words)];
}

function bashScript(commands: readonly Command[]): string {
  const cases = commands.map((command) => {
    return `    '${command.name}'*) words='${flagsOf(command).join(' ')}' ;;`;
  });
  const second = commands
    .filter(({ name }) => name.includes(' '))
    .map(({ name }) => name.split(' '))
    .map(([first = '', next = '']) => `    [[ $line == '${first} ' ]] && words+=' ${next}'`);
  return `_herald() {
  local line="\${COMP_WORDS[*]:1:COMP_CWORD-1} " words=''
  case $line in
    ' ') words='${firstWords(commands).join(' ')} --help --version' ;;
    'help ') words='${firstWords(commands).join(' ')}' ;;
${cases.join('\n')}
  esac
${second.join('\n')}
  COMPREPLY=($(compgen -W "$words" -- "\${COMP_WORDS[COMP_CWORD]}"))
}
complete -o default -F _herald herald
`;
}

function fishScript(commands: readonly Command[]): string {
  const first = `complete -c herald -n __fish_use_subcommand -f -a '${firstWords(commands).join(' ')}'`;
  const rest = commands.flatMap((command) => {
    const words = command.name.split(' ');
    const seen = words.map((word) => `__fish_seen_subcommand_from ${word}`).join('; and ');
    const flags = flagsOf(command).map((flag) => {
      return `complete -c herald -n '${seen}' -l ${flag.slice(2)}`;
    });
    const [, next] = words;
    const below = `complete -c herald -n '__fish_seen_subcommand_from ${words[0] ?? ''}' -f -a ${next ?? ''}`;
    return next === undefined ? flags : [below, ...flags];
  });
  return `${[first, ...rest].join('\n')}\n`;
}
