/**
 * Files that may be replaced while a program runs. They are loaded together, because a certificate
 * matches only one key. Rejected contents change nothing, and are retried at each reload, because a
 * certificate may become valid later.
 */
import { messageOf } from '@herald/core';
import { WireError } from '../errors.ts';
import { readText } from './text-file.ts';

export type FileTexts<Name extends string> = { readonly [File in Name]?: string };

/**
 * Called each time changed files are accepted, and once for each distinct reason why they are
 * rejected. `text` is for the log.
 */
export type FileReport = (outcome: 'replaced' | 'refused', text: string) => void;

export interface FileSetOptions<Name extends string, Opened> {
  readonly paths: { readonly [File in Name]?: string | undefined };
  /**
   * Builds the value to use from the contents. To reject them, it must throw and change nothing. If
   * the error is a WireError whose field is the name of a file, the message gets that file's path.
   *
   * @param before The value in use so far; undefined at the start.
   */
  readonly open: (texts: FileTexts<Name>, before: Opened | undefined) => Opened;
  readonly report: FileReport;
}

export class FileSet<Name extends string, Opened> {
  readonly #options: FileSetOptions<Name, Opened>;
  #texts: FileTexts<Name>;
  #opened: Opened;
  #refusal = '';

  /** @throws WireError that names the file and what is wrong with it. */
  constructor(options: FileSetOptions<Name, Opened>) {
    this.#options = options;
    this.#texts = this.#read();
    this.#opened = this.#open(this.#texts);
  }

  /** The value that is currently in use. */
  get opened(): Opened {
    return this.#opened;
  }

  /** Why the last reload rejected the files; empty if it did not. */
  get refusal(): string {
    return this.#refusal;
  }

  /** Reads the files again. Never throws. */
  reload(): void {
    const { paths, report } = this.#options;
    try {
      const texts = this.#read();
      const isNew = JSON.stringify(texts) !== JSON.stringify(this.#texts);
      if (isNew) this.#opened = this.#open(texts, this.#opened);
      this.#texts = texts;
      this.#refusal = '';
      const named = Object.values<string | undefined>(paths).filter((path) => path !== undefined);
      if (isNew) report('replaced', `files were replaced: ${named.join(', ')}`);
    } catch (error) {
      const reason = messageOf(error);
      if (reason !== this.#refusal) report('refused', `${reason}. The previous files stay in use`);
      this.#refusal = reason;
    }
  }

  #open(texts: FileTexts<Name>, before?: Opened): Opened {
    try {
      return this.#options.open(texts, before);
    } catch (error) {
      const paths: Readonly<Record<string, string | undefined>> = this.#options.paths;
      const path = error instanceof WireError ? paths[error.field ?? ''] : undefined;
      if (!(error instanceof WireError) || path === undefined) throw error;
      throw new WireError(error.code, undefined, `${path} ${error.rule}`, error.cause);
    }
  }

  #read(): FileTexts<Name> {
    const paths = Object.entries<string | undefined>(this.#options.paths);
    const read = paths.flatMap(([name, path]) =>
      path === undefined ? [] : [[name, readText(path)]],
    );
    return Object.fromEntries(read) as FileTexts<Name>;
  }
}
