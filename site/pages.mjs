import { join } from 'node:path';

/**
 * The pages of the site in order, each with its title and its file in this repository. A new page
 * needs one line here.
 */
export const sections = {
  Start: {
    'What it is': 'README.md',
    Install: 'docs/INSTALL.md',
    Walkthrough: 'docs/START.md',
    Example: 'examples/three-replicas/README.md',
    'Production, for a Node service': 'docs/PRODUCTION.md',
    'Its example': 'examples/payments/README.md',
    'Production, for any program': 'docs/RUN.md',
  },
  'How to': {
    'run a job once': 'docs/JOBS.md',
    lead: 'docs/LEAD.md',
    '… in Node': 'packages/cli/README.md',
    'deploy without a failed call': 'docs/HANDOVER.md',
    'follow the leader': 'docs/FOLLOW.md',
    '… in a Node program': 'packages/client/README.md',
    '… with gRPC, in any language': 'docs/GRPC.md',
    '… over HTTP': 'docs/HTTP.md',
    '… by DNS': 'docs/DNS.md',
    'refuse late writes': 'docs/FENCING.md',
    'make certificates': 'docs/CERTIFICATES.md',
  },
  Operate: {
    Troubleshooting: 'docs/TROUBLE.md',
    'Plan a cluster': 'docs/PLAN.md',
    'Deploy and upgrade': 'docs/DEPLOY.md',
    Operations: 'docs/OPERATIONS.md',
    etcd: 'docs/ETCD.md',
    'Restore etcd from a backup': 'docs/ETCD.md#restore-a-backup',
  },
  Understand: {
    'Do you need Herald?': 'docs/CHOOSE.md',
    Promises: 'docs/SPEC.md',
    'The gossip protocol': 'docs/PROTOCOL.md',
    Security: 'SECURITY.md',
    Reliability: 'docs/RELIABILITY.md',
    Benchmarks: 'docs/BENCHMARKS.md',
  },
  'Look up': {
    'Commands, options, metrics, functions': 'docs/REFERENCE.md',
    HTTP: 'docs/HTTP.md',
    Alerts: 'docs/TROUBLE.md#alerts',
    Changes: 'CHANGELOG.md',
  },
  'Change Herald': {
    Contributing: 'CONTRIBUTING.md',
    Architecture: 'ARCHITECTURE.md',
    Decisions: 'docs/DECISIONS.md',
    Releasing: 'docs/RELEASING.md',
  },
};

/** Former addresses of the site, and the pages that they lead to. */
export const redirects = {
  '/alerts': 'docs/TROUBLE.md',
  '/comparison': 'docs/CHOOSE.md',
  '/metrics': 'docs/REFERENCE.md',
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
