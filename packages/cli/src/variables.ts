/** Every environment variable of `herald`. */

/** Listed here because a running command does not load the others. A test compares the list with their options. */
export const ofOptions = `ADDRESS ADDRESS_MAP ADVERTISE ALLOW_CONTAINER ALLOW_FOREIGN CHECK CHECK_COMMAND CHECK_FAILURES
  CHECK_INTERVAL CHECK_TIMEOUT CLUSTER CONFIG CONNECTIONS_PER_ADDRESS_MAX DNS_LISTEN ELECTION ELECTOR ETCD ETCD_CA
  ETCD_CERT ETCD_KEY ETCD_PASSWORD_FILE ETCD_USERNAME ETCD_WAIT FANOUT FINISH_TIMEOUT HTTP_LISTEN ID
  INSECURE JOIN KEYS KILL_MODE LAST_WILL LISTEN LOG_FORMAT LOG_LEVEL METADATA NO_WAIT PREEMPT_DELAY
  PREFIX PRIORITY RESTART RETRY SCHEDULE SIGNING_KEY STANDBY START_TIMEOUT STATE STOP_DELAY
  STOP_SIGNAL STOP_TIMEOUT SURVIVE_OUTAGE TIMEZONE TLS_CA TLS_CERT TLS_KEY TRUSTED_KEYS TTL WAIT
  WATCHES_MAX XDS_LISTEN ZONE`;

/** `herald run` and `herald once` set these for their command, which may call `herald` in turn. */
const setForCommands = 'ATTEMPT DUE EPOCH LINEAGE';

/** The units of `deploy/systemd` set this. */
const setByUnits = 'SYSTEMD';

/** Users export these for `docker-compose.yml`, in the shell in which they run `herald`. */
const ofCompose = 'HTTP_PORT PORT PORT_PREFIX';

export const variables: readonly string[] = [ofOptions, setForCommands, setByUnits, ofCompose]
  .flatMap((names) => names.split(/\s+/))
  .map((name) => `HERALD_${name}`);
