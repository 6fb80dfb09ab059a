/** The only tests that CI may skip. Each entry has a part of the file's path, and the reason that the test gives. */
import { existsSync } from 'node:fs';

const { env, platform } = process;
const isOnGitHub = env.GITHUB_ACTIONS === 'true';

const ALLOWED = [
  // GitHub has an engine, and `.ci/run` sets ETCD_IMAGE if it has started one. Other machines may be unable to run one.
  {
    file: '/containers/',
    reason: 'no Docker engine answers',
    applies: !isOnGitHub && !env.ETCD_IMAGE,
  },
  // GitHub's machines have only a later Compose.
  { file: '/containers/', reason: 'Compose 1.29 is not installed', applies: isOnGitHub },
  // Ubuntu has no Traefik and only an old Caddy, and GitHub's machines have no micromamba to install them.
  { file: '/deploy/proxies', reason: 'traefik cannot be run', applies: isOnGitHub },
  { file: '/deploy/proxies/', reason: 'caddy is too old', applies: isOnGitHub },
  { file: '/page.slow.test.', reason: 'traefik cannot be run', applies: isOnGitHub },
  // These need a spare cluster of three machines.
  { file: '/kubernetes/', reason: 'HERALD_TEST_KUBECONFIG names no Kubernetes cluster' },
  // Under cgroup v2, even root cannot limit a child of a cgroup that has processes.
  {
    file: '/cpu-limit.slow.test.',
    reason: 'may not create a cgroup with a CPU quota',
    applies: !existsSync('/sys/fs/cgroup/cpu'),
  },
  // A package has no manual of its own once the site is hosted.
  { file: '/documents.test.', reason: 'the links lead to the homepage' },
  // The same files on the same Node would prove nothing new.
  { file: '/node-versions.', reason: 'npm test has run on this Node' },
  // The jobs on Linux run these.
  { file: '', reason: 'it needs Linux', applies: platform === 'darwin' },
];

/** @param {{ file: string, reason: string }} skipped */
export function isAllowedSkip(skipped) {
  return ALLOWED.some(
    ({ file, reason, applies = true }) =>
      applies && skipped.file.includes(file) && skipped.reason.includes(reason),
  );
}
