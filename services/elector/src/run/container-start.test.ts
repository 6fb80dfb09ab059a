import assert from 'node:assert/strict';
import { test } from 'node:test';
import { containerStart } from './container-start.ts';

for (const [line, expected] of [
  ['docker run --rm worker', 'docker run'],
  ['/usr/bin/podman container start -a worker', 'podman start'],
  ['docker --context prod compose -f a.yml --profile=b up', 'docker up'],
  ['docker-compose up', 'docker-compose up'],
  ['sudo -u app nerdctl --debug run worker', 'nerdctl run'],
  ['env A=/b timeout 60 docker run worker', 'docker run'],
  ['sh -ec "cd /srv && A=/b exec docker run worker"', 'docker run'],
  ['docker compose exec -T app worker', 'docker exec'],
  ['sh -c "cd /srv && podman exec app worker 2>&1 &>log;"', 'podman exec'],
  ['sh -c "docker exec db pg_isready && exec worker"', undefined],
  ['docker logs -f run', undefined],
  ['docker compose logs up', undefined],
  ['docker events --filter event=start', undefined],
  ['npm run docker start', undefined],
  ['./deploy docker up', undefined],
  ['env A=b npm start', undefined],
  ['sh -c "echo docker run; exec worker"', undefined],
  ['sh deploy.sh docker up', undefined],
] as const) {
  test(`${line} ${expected === undefined ? 'is accepted' : 'works in a container'}`, () => {
    const words = line.match(/"[^"]*"|\S+/g)?.map((word) => word.replaceAll('"', '')) ?? [];
    assert.equal(containerStart(words), expected);
  });
}
