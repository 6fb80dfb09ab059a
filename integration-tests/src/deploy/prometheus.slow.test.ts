/** Checks the metrics, the shipped alerts and the dashboard's queries with promtool. */
import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '@herald/testbed';
import { showCluster } from '../test-support/shown-cluster.ts';
import { deployFolder, runTool, whyMissing } from './tools.ts';

test('promtool finds no fault in metrics, alerts and dashboard', async (t) => {
  const missing = await whyMissing('promtool', '--version');
  if (missing !== undefined) {
    t.skip(`${missing}: install Debian's package prometheus`);
    return;
  }
  await using folder = await temporaryFolder('herald-prometheus');
  const file = join(folder.path, 'file');
  const shown = await showCluster(async ({ metrics }) => metrics);
  // increase() misses the first event of a counter that appears only with it.
  for (const series of [
    /^herald_elector_unplanned_changes_total\b.* 0$/m,
    /^herald_job_runs_total\b.*"failed".* 0$/m,
    /^herald_job_runs_total\b.*"cut-off".* 0$/m,
    /^herald_reloads_total\b.*"refused".* 0$/m,
    /^herald_records_refused_total\b.*"unsigned".* 0$/m,
    /^herald_records_refused_total\b.*"bad-signature".* 0$/m,
    /^process_start_time_seconds\b/m,
  ]) {
    assert.match(shown.elector, series);
  }
  for (const text of Object.values(shown)) {
    await writeFile(file, text);
    await runTool('sh', ['-c', 'promtool check metrics <"$0"', file]);
  }

  await runTool('promtool', ['test', 'rules', join(deployFolder, 'prometheus/alerts.test.yml')]);

  const dashboard = await readFile(join(deployFolder, 'grafana/herald.json'), 'utf8');
  const queries = dashboard.match(/(?<="expr": )".*"/g) ?? [];
  assert.ok(queries.length > 20);
  // Other jobs have the metrics `process_*` too.
  for (const query of queries) assert.match(query, /\bherald_/);
  assert.match(queries.join(), /herald_elector_unplanned_changes_total/);
  assert.match(queries.join(), /herald_leader_unheard_seconds_total/);
  const rules = queries.map((query, index) => {
    const expr = query.replaceAll('$__rate_interval', '5m').replaceAll(/\$\w+/g, '.*');
    return `  - { record: 'query:${index}', expr: ${expr} }`;
  });
  await writeFile(file, ['groups:', '- name: dashboard', '  rules:', ...rules, ''].join('\n'));
  await runTool('promtool', ['check', 'rules', file]);
});

test("the manual's Prometheus has the intervals that the dashboard and the alerts assume", async () => {
  const manual = await readFile(join(deployFolder, '../docs/OPERATIONS.md'), 'utf8');
  assert.match(manual, /^global:\n +scrape_interval: 15s\n +evaluation_interval: 15s$/m);
});
