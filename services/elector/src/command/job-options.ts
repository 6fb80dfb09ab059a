/** The command-line options that set when a job is due. */
import { defineOptions, parsedBy, text, type OptionProblem } from '@herald/program';
import { Schedule, timezoneProblem } from '../jobs/index.ts';

export const jobGroup = 'Job';

export const jobOptions = defineOptions({
  schedule: {
    flag: '--schedule <when>',
    env: 'HERALD_SCHEDULE',
    schema: parsedBy((given) => new Schedule(given).text),
    description: "When the job is due: five fields as in a crontab, such as '0 3 * * *'",
    group: jobGroup,
  },
  timezone: {
    flag: '--timezone <name>',
    env: 'HERALD_TIMEZONE',
    schema: text(),
    optional: true,
    description:
      'Time zone of --schedule, such as Europe/Berlin; the same on all machines. ' +
      "Default: UTC for run, and for once the zone of the job's runs, or else the machine's",
    group: jobGroup,
  },
});

export function checkTimezone(timezone = 'UTC'): readonly OptionProblem[] {
  const message = timezoneProblem(timezone);
  return message === undefined ? [] : [{ field: '--timezone', message }];
}
