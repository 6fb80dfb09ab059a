/** Recognises a command line that hands its work to a container engine, whose containers outlive their client. */
import { basename } from 'node:path';

const engine = /^(?:docker|podman|nerdctl)(?:-compose|-remote)?$/;
/** These run the command that follows their own arguments. */
const wrapper = /^(?:sudo|doas|runuser|env|exec|nice|nohup|setsid|timeout|\w+=.*)$/;
const shell = /^(?:a|ba|da|k|z)?sh$/;
const verbs = ['run', 'start', 'up', 'exec'];
const groups = ['compose', 'container', 'pod'];

/** The engine and its verb, such as `docker run`; undefined for any other command. */
export function containerStart(command: readonly string[]): string | undefined {
  const [first = ''] = command;
  const names = command.map((word) => basename(word));
  const isWrapped = wrapper.test(first) || wrapper.test(basename(first));
  const at = isWrapped ? names.findIndex((name) => engine.test(name) || shell.test(name)) : 0;
  const [name = '', words] = [names[at], command.slice(at + 1)];
  if (shell.test(name)) {
    const script = words.find((_, index) => /^-[a-z]*c$/.test(words[index - 1] ?? '')) ?? '';
    const steps = script.split(/(?<![<>])&(?!>)|[;|\n]/).map((step) => step.match(/\S+/g) ?? []);
    const starts = steps.filter((step) => step.length > 0).map(containerStart);
    // An `exec` before the last step only prepares the work, as `docker exec db pg_isready` does.
    return starts.find((each) => each?.endsWith(' exec') === false) ?? starts.at(-1);
  }
  if (!engine.test(name)) return undefined;
  for (const [index, word] of words.entries()) {
    if (verbs.includes(word)) return `${name} ${word}`;
    const mayBeValue = /^-[^=]+$/.test(words[index - 1] ?? '');
    if (!word.startsWith('-') && !groups.includes(word) && !mayBeValue) break;
  }
  return undefined;
}
