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

/**
 * The picture shows the first change that spreads within this time, or else the fastest of
 * `triesMax`.
 */
const calmMs = 25;
const triesMax = 8;

await takePage();
await takeWave();

/** Takes screenshots of the page just after a failover, when the killed leader is back as a standby. */
async function takePage(): Promise<void> {
  await using browser = await launchBrowser();
  if (browser === undefined) throw new Error(howToGetBrowser);
  const served = new LabPage();
  await using lab = await start(25, served);
  const controls = new Controls(lab);
  served.enable(controls);
  const { epoch } = lab.electors.leaderships.current() ?? { epoch: 0n };
  const killed = lab.electors.leading?.id;
  await controls.act('kill', killed);
  await lab.awaitChange(epoch, patience);
  await controls.act('start', killed);
  for (const colorScheme of ['light', 'dark'] as const) {
    const page = await browser.newPage({ viewport, colorScheme, reducedMotion: 'reduce' });
    page.setDefaultTimeout(timeoutMs);
    await page.goto(served.url);
    for (const text of ['All is well.', '29 of 29 members know', 'crashed', 'The update reached'])
      await page.getByText(text).waitFor();
    await page.screenshot({ path: `docs/page-${colorScheme}.png`, fullPage: true });
    await page.close();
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
