/** Checks the shipped units with systemd-analyze. */
import assert from 'node:assert/strict';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '@herald/testbed';
import { ownBuild, programOf } from '../earlier-build.ts';
import { deployFolder, runTool, whyMissing } from '../tools.ts';

/** The highest accepted exposure score. 100 means no protection at all. */
const exposureMax = '20';

test('systemd-analyze finds no fault in the units, and rates their exposure as low', async (t) => {
  // Since version 250 it can check files without a running systemd.
  const missing = await whyMissing('systemd-analyze', 'security', '--offline=yes', '--version');
  if (missing !== undefined) {
    t.skip(missing);
    return;
  }
  await using folder = await temporaryFolder('herald-systemd');
  const names = (await readdir(join(deployFolder, 'systemd'))).filter((name) =>
    name.endsWith('.service'),
  );
  assert.ok(names.length > 0);
  for (const name of names) {
    const unit = join(folder.path, name);
    const text = await readFile(join(deployFolder, 'systemd', name), 'utf8');
    // systemd-analyze requires that the program in ExecStart exists.
    const program = programOf(ownBuild);
    await writeFile(unit, text.replace('ExecStart=herald ', `ExecStart=${program} `));
    await runTool('systemd-analyze', ['--man=no', '--recursive-errors=no', 'verify', unit]);
    const look = ['security', '--offline=yes', `--threshold=${exposureMax}`, unit];
    await runTool('systemd-analyze', look);
  }
});
