/** The command-line options that set when a job is due. */
import { defineOptions, parsedBy, text, type OptionProblem } from '@herald/program';
import { Schedule, timezoneProblem } from '../jobs/index.ts';

export const jobGroup = 'Job';

export const jobOptions = defineOptions({
  schedule: {
    flag: '--schedule <when>',
    env: 'HERALD_SCHEDULE',
    schema: parsedBy((given) => new Schedule(given).text),
    description: "The job's schedule, as a five-field cron expression such as '0 3 * * *'",
    group: jobGroup,
  },
  timezone: {
    flag: '--timezone <name>',
    env: 'HERALD_TIMEZONE',
    schema: text(),
    optional: true,
    description:
      'Time zone of --schedule, such as Europe/Berlin. Use the same on all machines. "herald run" defaults ' +
      'to UTC. "herald once" defaults to the zone of the job\'s earlier runs, or else the machine\'s',
    group: jobGroup,
  },
});

export function checkTimezone(timezone = 'UTC'): readonly OptionProblem[] {
  const message = timezoneProblem(timezone);
  return message === undefined ? [] : [{ field: '--timezone', message }];
}
