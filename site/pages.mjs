import { join } from 'node:path';

/**
 * The pages of the site in order, each with its title and its file in this repository. A new page
 * needs one line here, and a link in the same group of the README.
 */
export const sections = {
  Start: {
    'What it is': 'README.md',
    Tour: 'docs/TOUR.md',
    Install: 'docs/INSTALL.md',
    Compose: 'docs/COMPOSE.md',
    Concepts: 'docs/START.md',
    'Failover example': 'examples/three-replicas/README.md',
    Alternatives: 'docs/CHOOSE.md',
    FAQ: 'docs/FAQ.md',
  },
  Core: {
    'Elector library': 'packages/cli/README.md',
    Client: 'packages/client/README.md',
    'Node service': 'docs/PRODUCTION.md',
    'Its example': 'examples/payments/README.md',
    'Elector as a sidecar': 'docs/SIDECAR.md',
    'Gossip nodes': 'docs/GOSSIP.md',
    'Gossip between services': 'docs/JOIN.md',
    Fencing: 'docs/FENCING.md',
    Testing: 'docs/TESTING.md',
  },
  Optional: {
    'Any server with herald run': 'docs/RUN.md',
    'Any worker': 'docs/WORKER.md',
    'Server on standby': 'docs/STANDBY.md',
    Jobs: 'docs/JOBS.md',
    'Proxies, DNS and xDS': 'docs/FOLLOW.md',
    'gRPC stubs': 'docs/GRPC.md',
    Streams: 'docs/STREAMS.md',
  },
  Operate: {
    'Keys and etcd': 'docs/SETUP.md',
    'Production settings': 'docs/PRODUCTION.md#settings-for-production',
    Sizing: 'docs/PLAN.md',
    'Kubernetes, systemd and upgrades': 'docs/DEPLOY.md',
    'Zero downtime': 'docs/HANDOVER.md',
    'Monitor and maintain': 'docs/OPERATIONS.md',
    Troubleshoot: 'docs/TROUBLE.md',
    'Maintain etcd': 'docs/ETCD.md',
    Certificates: 'docs/CERTIFICATES.md',
    Security: 'SECURITY.md',
  },
  Reference: {
    'All topics': 'docs/REFERENCE.md',
    'HTTP API': 'docs/HTTP.md',
    Changelog: 'CHANGELOG.md',
  },
  Internals: {
    Architecture: 'ARCHITECTURE.md',
    Promises: 'docs/SPEC.md',
    Protocol: 'docs/PROTOCOL.md',
    Decisions: 'docs/DECISIONS.md',
    'Private APIs': 'docs/PRIVATE-APIS.md',
    Reliability: 'docs/RELIABILITY.md',
    Benchmarks: 'docs/BENCHMARKS.md',
    Contributing: 'CONTRIBUTING.md',
    Releasing: 'docs/RELEASING.md',
  },
};

/** Former addresses of the site, and the pages that they lead to. */
export const redirects = {
  '/alerts': 'docs/TROUBLE.md',
  '/comparison': 'docs/CHOOSE.md',
  '/dns': 'docs/FOLLOW.md',
  '/lead': 'docs/RUN.md',
  '/metrics': 'docs/reference/metrics.md',
  '/why': 'docs/CHOOSE.md',
  '/adr/': 'docs/DECISIONS.md',
};

/** The anchor of a heading, as GitHub makes it. */
export function slugOf(heading) {
  const text = heading.toLowerCase().replace(/[^\p{L}\p{N}\s_-]/gu, '');
  return text.trim().replaceAll(' ', '-');
}

/** `docs/FENCING.md#guard` is shown at `/fencing#guard`. */
export function urlOf(link) {
  const [file, anchor] = link.split('#');
  const path = file
    .replace(/^docs\//, '')
    .replace(/(^|\/)README\.md$/, '$1')
    .replace(/\.md$/, '')
    .toLowerCase();
  return `/${path}${anchor === undefined ? '' : `#${anchor}`}`;
}

/** Rewrites a page of `folder` for readers outside the repository, so that its links lead to the site. */
export function withOutsideLinks(page, folder, homepage) {
  return page.replaceAll(/\[([^\]]+)\]\((\.\.\/[^)]+)\)/g, (_, text, link) => {
    const target = join(folder, link);
    return `[${text}](${homepage}${urlOf(target).replace(/(?<!\/)(#|$)/, '.html$1')})`;
  });
}
