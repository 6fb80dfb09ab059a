/** Every environment variable of `herald`. */
import { optionVariables } from './option-variables.js';

/** `herald run` and `herald once` set these for their command, which may call `herald` in turn. */
const setForCommands = 'ATTEMPT DUE EPOCH LINEAGE';

/** The units of `deploy/systemd` set this. */
const setByUnits = 'SYSTEMD';

/** Users export these for `docker-compose.yml`, in the shell in which they run `herald`. */
const ofCompose = 'HTTP_PORT PORT PORT_PREFIX';

export const variables: readonly string[] = `${setForCommands} ${setByUnits} ${ofCompose}`
  .split(' ')
  .map((name) => `HERALD_${name}`)
  .concat(optionVariables);
