/**
 * `herald elector`, with checks that have a minute to answer. On a busy machine, even a healthy service misses the real
 * time limit.
 */
import { runProgram } from '@herald/program';
import { heraldWith } from '@herald/program/test-support';
import { patienceMs } from '@herald/testbed';
import { electorCommand } from '../command/elector-command.ts';
import { pace } from '../config.ts';

Object.assign(pace.health, { timeoutMs: patienceMs });
await runProgram(heraldWith(electorCommand));
