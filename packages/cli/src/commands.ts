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
        summary: 'take part in elections on behalf of a separate service',
        load: async () => (await import('@herald/elector/command')).electorCommand,
      },
      {
        name: 'run',
        summary: 'run a command only while this replica is the leader',
        load: async () => (await import('@herald/elector/command')).runCommand,
      },
      {
        name: 'once',
        summary: 'run a cron job on only one of several machines',
        load: async () => (await import('@herald/elector/command')).onceCommand,
      },
      {
        name: 'node',
        summary: 'run a gossip node, which tells clients who the leader is',
        load: async () => (await import('@herald/gossip-node/command')).nodeCommand,
      },
      {
        name: 'dev',
        summary: 'start a demo cluster on this machine',
        load: async () => (await import('@herald/lab')).devCommand,
      },
    ]),
    ...inGroup('Inspect', [
      {
        name: 'status',
        summary: 'show the status of the cluster, including any problems',
        load: async () => (await import('./status/status.ts')).statusCommand(await io()),
      },
      {
        name: 'top',
        summary: 'show the status of the cluster, updated every second',
        load: async () => (await import('./status/top.ts')).topCommand(await io()),
      },
      {
        name: 'doctor',
        summary: 'check the setup of this machine, and suggest fixes',
        load: async () => (await import('./doctor/doctor.ts')).doctorCommand(await io()),
      },
      {
        name: 'leader',
        summary: 'show the leader of an election',
        load: async () => (await import('./ask/leader.ts')).leaderCommand(await io()),
      },
      {
        name: 'watch',
        summary: 'show the leader of an election, and follow changes',
        load: async () => (await import('./ask/leader.ts')).watchCommand(await io()),
      },
      {
        name: 'history',
        summary: 'show recent leaderships, and why each one ended',
        load: async () => (await import('./ask/history.ts')).historyCommand(await io()),
      },
      {
        name: 'runs',
        summary: 'show or control the runs of a scheduled job',
        load: async () => (await import('./ask/runs.ts')).runsCommand(await io()),
      },
      {
        name: 'members',
        summary: 'list the members of the cluster',
        load: async () => (await import('./ask/members.ts')).membersCommand(await io()),
      },
      {
        name: 'links',
        summary: "list a member's links, with their round-trip times",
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
    ...inGroup('Control', [
      {
        name: 'step-down',
        summary: 'hand the leadership over to a standby',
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
        summary: 'resume elections after etcd was restored, wiped or replaced',
        load: async () => (await import('./ask/lineage.ts')).raiseLineageCommand(await io()),
      },
    ]),
    ...inGroup('Keys and setup', [
      {
        name: 'init',
        summary: 'initialise a cluster in etcd',
        load: async () => (await import('./ask/init.ts')).initCommand(),
      },
      {
        name: 'certs',
        summary: 'create or renew the certificates and keys of a cluster',
        load: async () => (await import('@herald/certs')).certsCommand,
      },
      {
        name: 'keys new',
        summary: 'generate a key pair for signing leader records',
        load: async () => (await import('./keys.ts')).keysNewCommand,
      },
      {
        name: 'keys show',
        summary: 'show the ids of the keys in PEM files',
        load: async () => (await import('./keys.ts')).keysShowCommand,
      },
      {
        name: 'use',
        summary: 'save the cluster that other commands connect to',
        load: async () => (await import('./use.ts')).useCommand,
      },
      {
        name: 'completion',
        summary: 'print a shell completion script for bash, zsh or fish',
        load: () => Promise.resolve(completionCommand(commands)),
      },
    ]),
  ];
  return commands;
}

function inGroup(group: string, commands: readonly ListedCommand[]): readonly ListedCommand[] {
  return commands.map((command) => ({ ...command, group }));
}
