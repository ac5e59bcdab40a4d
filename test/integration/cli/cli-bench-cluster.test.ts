// Runs `klamm bench` on its temporary clusters, with faults and baselines.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryDirectory } from '@klamm/base/fixture'
import { expect, test } from 'vitest'
import { finished, klammMain, startProcess } from '../klamm-process.ts'

/** `clusters` lists the directories that the command has in its own temporary directory. */
function start(line: string) {
  const directory = temporaryDirectory()
  const args = ['bench', ...line.split(' '), '--warm-up', '0', '--json']
  const started = startProcess('env', [`TMPDIR=${directory}`, process.execPath, klammMain, ...args])
  const clusters = () => readdirSync(directory).filter(name => name.startsWith('klamm.'))
  return { started, directory, clusters }
}

async function bench(line: string) {
  const { started, clusters } = start(line)
  const { code, out, err } = await finished(started)
  expect(clusters()).toEqual([])
  expect(`${out}`, err).not.toBe('')
  return { code, err, ...JSON.parse(`${out}`) }
}

test('a killed leader loses no job, and the chart marks the kill', async () => {
  const chart = join(temporaryDirectory(), 'chart.html')
  const load = `queue --cluster 3 --rate 50 --age 20 -d 4s --timeout 120 --chart ${chart}`
  const { code, settings, faults, loss } = await bench(`${load} --fault kill@1s,for=1s`)
  expect({ code, settings, faults, loss }).toMatchObject({
    code: 0,
    settings: { cluster: 3, durability: 'fsync', replicas: 3, age: 20 },
    faults: [{ kind: 'kill', brokerIds: [expect.any(Number)] }],
    loss: { status: 'none', lost: 0 },
  })
  expect(loss.acknowledged).toBeGreaterThan(200)
  expect(readFileSync(chart, 'utf8')).toContain(`"label":"kill broker ${faults[0].brokerIds[0]}"`)
})

test('a run ends after the loss of its quorum, with errors but without lost records', async () => {
  const faults = '--fault kill@1s,broker=1 --fault pause@1s,broker=2'
  const load = 'produce --cluster 3 --threads 2 -p 2 --rate 50 -d 10s --timeout 20'
  const { code, errors, loss } = await bench(`${load} ${faults}`)
  expect({ code, loss }).toMatchObject({ code: 1, loss: { status: 'none', lost: 0 } })
  expect(errors).not.toEqual([])
})

test('a slowed disk is flagged against a baseline', async () => {
  const directory = temporaryDirectory()
  const [saved, baseline] = [join(directory, 'saved.json'), join(directory, 'baseline.json')]
  const load = 'produce --cluster 1 --durability os -p 1 --in-flight 1 --timeout 120'
  const first = await bench(`${load} -d 300ms --rounds 2 --save ${saved}`)
  const result = JSON.parse(readFileSync(saved, 'utf8'))
  expect(result).toMatchObject({ version: expect.any(String), records: first.records })
  expect(result.timeline.map(({ seconds }: { seconds: number }) => seconds)).toEqual([0.3, 0.6])
  // The slowed disk allows about 5 records a second, and a busy machine only lowers that. The
  // baseline's figures are fixed, so that they do not depend on the machine either.
  const round = { records: 100_000, recordsPerSecond: 100_000 }
  writeFileSync(baseline, JSON.stringify({ ...result, rounds: [round, round, round] }))
  const slowed = await bench(`${load} -d 3s --baseline ${baseline} --fault slow-disk@0,delay=200ms`)
  expect(slowed).toMatchObject({ code: 11, comparison: { verdict: 'slower' } })
  expect(slowed.rounds).toHaveLength(3)
  expect(slowed.latencyMs.max).toBeGreaterThan(190)
  expect(slowed.err).toContain('the baseline has other settings')
})

test('Ctrl-C ends the cluster and deletes its data', async () => {
  const { started, clusters } = start('produce --cluster 1 --rate 10 -d 1h --fault hang-disk@0')
  // One directory has the data, and the other the sockets.
  await expect.poll(clusters).toHaveLength(2)
  started.child.kill('SIGINT')
  // Standard error ends only when the broker, which inherits it, has exited too.
  const { code, out } = await finished(started)
  expect({ code, clusters: clusters() }).toEqual({ code: 12, clusters: [] })
  expect(JSON.parse(`${out}`)).toMatchObject({
    isInterrupted: true,
    loss: { status: 'unverified' },
  })
})
