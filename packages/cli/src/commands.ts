/**
 * Lists all commands of `herald`. Each command is loaded only when it is needed, because commands
 * import the libraries for gRPC, etcd and HTTP.
 */
import type { ListedCommand } from '@herald/program';
import type { CommandIo } from './ask/command-io.ts';
import { completionCommand } from './completion.ts';

export function listCommands(given?: CommandIo): readonly ListedCommand[] {
  const io = async () => given ?? (await import('./ask/command-io.ts')).overGrpc;
  const commands: readonly ListedCommand[] = [
    ...inGroup('Run', [
      {
        name: 'elector',
        summary: 'stand for election on behalf of the service beside it',
        load: async () => (await import('@herald/elector/command')).electorCommand,
      },
      {
        name: 'run',
        summary: 'run a command only on the replica that leads',
        load: async () => (await import('@herald/elector/command')).runCommand,
      },
      {
        name: 'once',
        summary: 'run a crontab command on one machine',
        load: async () => (await import('@herald/elector/command')).onceCommand,
      },
      {
        name: 'node',
        summary: 'know the leaders, and answer clients on this machine',
        load: async () => (await import('@herald/gossip-node/command')).nodeCommand,
      },
      {
        name: 'dev',
        summary: 'start a whole cluster on this machine, to watch and to break',
        load: async () => (await import('@herald/lab')).devCommand,
      },
    ]),
    ...inGroup('Look', [
      {
        name: 'status',
        summary: 'show the whole cluster, and what is wrong',
        load: async () => (await import('./status/status.ts')).statusCommand(await io()),
      },
      {
        name: 'top',
        summary: 'show the status of the cluster, live',
        load: async () => (await import('./status/top.ts')).topCommand(await io()),
      },
      {
        name: 'doctor',
        summary: 'check this machine, and show remedies',
        load: async () => (await import('./doctor/doctor.ts')).doctorCommand(await io()),
      },
      {
        name: 'leader',
        summary: 'show who leads an election',
        load: async () => (await import('./ask/leader.ts')).leaderCommand(await io()),
      },
      {
        name: 'watch',
        summary: 'show who leads, and each change',
        load: async () => (await import('./ask/leader.ts')).watchCommand(await io()),
      },
      {
        name: 'history',
        summary: 'show the last leaders of an election, and why they ended',
        load: async () => (await import('./ask/history.ts')).historyCommand(await io()),
      },
      {
        name: 'runs',
        summary: 'show when a job is due, and how its last runs ended',
        load: async () => (await import('./ask/runs.ts')).runsCommand(await io()),
      },
      {
        name: 'members',
        summary: 'list the members',
        load: async () => (await import('./ask/members.ts')).membersCommand(await io()),
      },
      {
        name: 'links',
        summary: 'list the links of a member, with their speed',
        load: async () => (await import('./ask/members.ts')).linksCommand(await io()),
      },
      {
        name: 'convergence',
        summary: 'count the members that know the newest leader',
        load: async () => (await import('./ask/convergence.ts')).convergenceCommand(await io()),
      },
      {
        name: 'trace',
        summary: 'show how the last change of leader reached each member',
        load: async () => (await import('./ask/convergence.ts')).traceCommand(await io()),
      },
    ]),
    ...inGroup('Act', [
      {
        name: 'step-down',
        summary: 'hand the leadership to a standby',
        load: async () => (await import('./ask/step-down.ts')).stepDownCommand(await io()),
      },
      {
        name: 'pause',
        summary: 'keep an elector out of all elections, for maintenance',
        load: async () => (await import('./ask/pause.ts')).pauseCommand(await io()),
      },
      {
        name: 'resume',
        summary: 'let a paused elector take part again',
        load: async () => (await import('./ask/pause.ts')).resumeCommand(await io()),
      },
      {
        name: 'lineage raise',
        summary: 'continue after etcd was restored, wiped or replaced',
        load: async () => (await import('./ask/lineage.ts')).raiseLineageCommand(await io()),
      },
    ]),
    ...inGroup('Keys and setup', [
      {
        name: 'init',
        summary: 'found a cluster in etcd',
        load: async () => (await import('./ask/init.ts')).initCommand(),
      },
      {
        name: 'certs',
        summary: 'make certificates and keys for a cluster',
        load: async () => (await import('@herald/certs')).certsCommand,
      },
      {
        name: 'keys new',
        summary: 'make a pair of keys for signing records',
        load: async () => (await import('./keys.ts')).keysNewCommand,
      },
      {
        name: 'keys show',
        summary: 'show the ids of keys in files',
        load: async () => (await import('./keys.ts')).keysShowCommand,
      },
      {
        name: 'use',
        summary: 'remember which cluster to look at and act on',
        load: async () => (await import('./use.ts')).useCommand,
      },
      {
        name: 'completion',
        summary: 'print a script that completes commands in bash, zsh or fish',
        load: () => Promise.resolve(completionCommand(commands)),
      },
    ]),
  ];
  return commands;
}

function inGroup(group: string, commands: readonly ListedCommand[]): readonly ListedCommand[] {
  return commands.map((command) => ({ ...command, group }));
}
