/** Reads the verdict that the web UI of a member shows. */
import { patienceMs } from '@herald/testbed';
import type { Answer } from './judge.ts';

interface PageVerdict {
  readonly kind: string;
  readonly headline: string;
  readonly findings: readonly { severity: string; text: string; remedy?: string }[];
}

/**
 * The page's first verdict after it has asked the electors and the members, in the form in which `herald status` prints
 * one.
 */
export async function askPage(url: string): Promise<Omit<Answer, 'answeredMs' | 'askedMs'>> {
  const response = await fetch(`${url}/v1/overview`, { signal: AbortSignal.timeout(patienceMs) });
  let text = '';
  for await (const chunk of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += chunk;
    const [, data] = /^event: verdict\ndata: (?!.*"Asking the )(.*)\n/m.exec(text) ?? [];
    if (data === undefined) continue;
    const { findings, headline, kind } = JSON.parse(data) as PageVerdict;
    const lines = findings.map(({ remedy, text }) =>
      remedy ? `${text} -> ${remedy}` : `Note: ${text}`,
    );
    return {
      exit: kind === 'problem' ? 5 : 0,
      stdout: [...lines, headline].join('\n'),
      stderr: '',
    };
  }
  throw new Error('the stream has ended');
}
