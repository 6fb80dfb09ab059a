/** A program on one machine of a lane, which can be started again after an event. */
import { startProgram, type Machine, type Program, type ProgramOptions } from '@herald/testbed';

const keptLinesMax = 10;

export class Service {
  readonly machine: Machine;
  readonly #start: () => Program;
  #program: Program;

  constructor(machine: Machine, words: readonly string[], options?: ProgramOptions) {
    this.machine = machine;
    this.#start = () => startProgram(words, { ...options, on: machine, keptLinesMax });
    this.#program = this.#start();
  }

  get program(): Program {
    return this.#program;
  }

  restartIfEnded(): void {
    if (!this.#program.isRunning) this.#program = this.#start();
  }
}
