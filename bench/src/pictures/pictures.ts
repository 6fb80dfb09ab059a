/**
 * `npm run pictures`: creates the documents' pictures of the page and of a spreading change, from
 * real labs.
 */
import { writeFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { waveOf, type Census } from '@herald/page';
import { createLogger } from '@herald/program/log';
import { Controls, labNames, LabPage, startLab, type Lab } from '@herald/lab';
import { howToGetBrowser, launchBrowser } from '@herald/lab/test-support';
import { drawWave } from './draw-wave.ts';

const timeoutMs = 60_000;
const patience = { timeoutMs };
const viewport = { width: 1280, height: 800 };
/** Down to the legend of the tree. */
const clip = { x: 0, y: 0, width: viewport.width, height: 1030 };

/**
 * The picture shows the first change that spreads within this time, or else the fastest of
 * `triesMax`.
 */
const calmMs = 25;
const triesMax = 8;

await takePage();
await takeWave();

/** Takes screenshots of the page after the leader and a process of nodes were killed. */
async function takePage(): Promise<void> {
  await using browser = await launchBrowser();
  if (browser === undefined) throw new Error(howToGetBrowser);
  const served = new LabPage();
  await using lab = await start(25, served);
  const controls = new Controls(lab);
  served.enable(controls);
  const { epoch } = lab.electors.leaderships.current() ?? { epoch: 0n };
  await controls.act('kill', lab.electors.leading?.id);
  await lab.awaitChange(epoch, patience);
  const schemes = ['light', 'dark'] as const;
  const pages = await Promise.all(
    schemes.map((colorScheme) => browser.newPage({ viewport, colorScheme })),
  );
  for (const page of pages) {
    await page.goto(served.url);
    // All but the one that was killed.
    await page.getByText('28 of 29 members know').waitFor({ timeout: timeoutMs });
  }
  const group = lab.nodes.groups.at(-1);
  await controls.act('kill', group?.worker.name);
  const left = 28 - (group?.nodes.length ?? 0);
  for (const [index, page] of pages.entries()) {
    await page.getByText(`${left} of 29 members know`).waitFor({ timeout: timeoutMs });
    await page.getByText('The update spread').waitFor({ timeout: timeoutMs });
    await page.screenshot({ path: `docs/page-${schemes[index] ?? ''}.png`, fullPage: true, clip });
  }
}

async function takeWave(): Promise<void> {
  const served = new LabPage();
  await using lab = await start(100, served);
  const path = `/v1/elections/${labNames.election}/convergence?details`;
  let best: { readonly census: Census; readonly leaderId: string } | undefined;
  for (let tries = 0; tries < triesMax; tries++) {
    await lab.settle(patience);
    const { epoch } = await lab.stepDown();
    const { leaderId } = await lab.awaitChange(epoch, patience);
    // Answers are shared for a second.
    await delay(1_500);
    const answer = await fetch(new URL(path, served.url));
    const census = (await answer.json()) as Census;
    const { allMs } = waveOf(census.entries);
    if (best === undefined || allMs < waveOf(best.census.entries).allMs)
      best = { census, leaderId };
    if (allMs <= calmMs) break;
  }
  if (best !== undefined) await writeFile('docs/wave.svg', drawWave(best.census, best.leaderId));
}

async function start(nodes: number, served: LabPage): Promise<Lab> {
  const lab = await startLab({
    nodes,
    nodesPerProcess: Math.ceil(nodes / 3),
    lastWill: true,
    startGuest: (place) => served.start(place, createLogger({ name: 'pictures', level: 'fatal' })),
  });
  await lab.untilMembersAgree(0, patience);
  return lab;
}
