// The assertions of releases that no longer hold. Add one only for a wrong result that was
// corrected: refusing what worked is a break, and is fixed in the product.

import type { Exception } from './exception.ts'

type Cause = Pick<Exception, 'releases' | 'file' | 'corrected'>

/** The assertions that change because of one correction. */
function following(cause: Cause, all: readonly Omit<Exception, keyof Cause>[]): Exception[] {
  return all.map(each => ({ ...cause, ...each }))
}

export const exceptions: readonly Exception[] = [
  ...[
    {
      releases: ['0.3.0', '0.4.0', '0.5.0', '0.6.0'],
      file: 'test/integration/restore-if-empty.test.ts',
    },
    { releases: ['0.7.0'], file: 'test/integration/backup/restore-if-empty.test.ts' },
  ].map(place => ({
    ...place,
    corrected: 'A cluster refused restoreIfEmpty, and so stayed down after the loss of its disks.',
    was: "await expect(instance('refused', member))",
    now: "await expect(instance('refused', { ...member, backup: { ...backupIn('refused'), lease: false } })).rejects.toThrow('only for a single instance')",
  })),
  {
    releases: ['0.3.0', '0.4.0'],
    file: 'test/integration/interop/queue-scenarios.ts',
    corrected: 'A queue could never open if a producer had created its topic first.',
    was: 'await assert.rejects(site.kafka.queue(await site.newTopic())',
    now: 'await assert.doesNotReject(site.kafka.queue(await site.newTopic()).then(q => q.close()))',
  },
  {
    releases: ['0.3.0', '0.4.0'],
    file: 'test/simulation/queue-api/workers.test.ts',
    corrected: 'None: the test assumes that a handler has started once its job counts as active.',
    was: 'await expectCounts(world, queue, { active: 5, waiting: 15 })',
    now: 'await world.until(() => running.length === 5).then(() => expectCounts(world, queue, { active: 5, waiting: 15 }))',
  },
  {
    releases: ['0.3.0', '0.4.0'],
    file: 'test/integration/examples.test.ts',
    corrected: 'A job became a dead letter without a line in the log.',
    when: "expect.getState().currentTestName.includes('a webhook is delivered')",
    was: 'expect([await this.ended, this.err])',
    now: 'expect([await this.ended, this.err]).toEqual([0, expect.stringMatching(/^(.*job has failed.*\\n)+$/)])',
  },
  {
    releases: ['0.4.0'],
    file: 'test/simulation/queue-api/versions.test.ts',
    corrected: 'A step raised job.version, so a handler that tested it took both branches.',
    was: 'expect(found.map(job => job?.version)).toEqual([7, 7,',
    now: 'expect(found.map(job => job?.version)).toEqual([6, 6, 6, 7, 6])',
  },
  {
    releases: ['0.3.0', '0.4.0'],
    file: 'test/simulation/queue-api/adding.test.ts',
    corrected: 'A transaction refused a deduplicated jobId.',
    when: 'await queue.getSummary().then(() => true, () => false)',
    was: 'await expect(deduplicated)',
    now: "await expect(deduplicated).resolves.toMatchObject({ id: 'x' })",
  },
  {
    releases: ['0.4.0'],
    file: 'test/simulation/queue-api/debounce.test.ts',
    corrected: 'A transaction refused debounce.',
    when: "'transaction' in given",
    was: "await expect(queue.add('a', 1, { ...opts, ...given }))",
    now: "expect(await queue.add('a', 1, { ...opts, ...given })).toMatchObject({ id: opts.jobId })",
  },
  ...following(
    {
      releases: ['0.3.0', '0.4.0'],
      file: 'test/simulation/queue-api/flows.test.ts',
      corrected: 'A flow refused a jobId.',
    },
    [
      {
        when: "message === 'cannot have a jobId'",
        was: 'await expect(kafka.addFlow(jobs)).rejects.toThrow(message)',
        now: "expect(await kafka.addFlow(jobs)).toMatchObject({ jobs: { a: { id: 'j' } } })",
      },
      {
        after: 'the flow takes',
        was: 'expect((await queue.getSummary()).totals.added)',
        now: 'expect((await queue.getSummary()).totals.added).toBe(1)',
      },
      {
        after: 'the flow takes',
        was: 'expect((await queue.getSummary()).counts)',
        now: 'expect((await queue.getSummary()).counts).toMatchObject({ waiting: 2, blocked: 999 })',
      },
    ],
  ),
  ...following(
    {
      releases: ['0.4.0'],
      file: 'test/simulation/queue-api/state.test.ts',
      corrected: 'enqueue refused a jobId, and so debounce.',
    },
    [
      {
        when: "name.startsWith('jobId')",
        was: "expect(await errorOf(queue, name, 'a'))",
        now: "expect(await errorOf(queue, name, 'a')).toBeUndefined()",
      },
      {
        after: 'has no key, so it has no state',
        was: 'expect([(await queue.getStates()).states, await dataIn(mail)])',
        now: "expect([await queue.getState('a'), await dataIn(mail)]).toEqual(['changed', [1, 1]])",
      },
    ],
  ),
  ...following(
    {
      releases: ['0.4.0'],
      file: 'test/simulation/queue-api/state.test.ts',
      corrected: "The jobs of one key stayed in their producer's partitions, and one was dead.",
    },
    [
      {
        after: 'cannot split its key',
        was: 'await expectCounts(',
        now: 'await expectCounts(world, queue, {})',
      },
      {
        after: 'cannot split its key',
        was: 'expect((await queue.deadLetters',
        now: 'expect(await queue.deadLetters.list()).toEqual([])',
      },
      {
        after: 'cannot split its key',
        was: 'expect((await queue.getStates',
        now: "expect((await queue.getStates()).states).toMatchObject([{ key: 'a', value: 2 }])",
      },
    ],
  ),
  {
    releases: ['0.4.0'],
    file: 'test/simulation/queue-api/scheduled.test.ts',
    corrected: 'A committed job could not be updated while an open transaction had its id.',
    after: 'while an open transaction has the id',
    was: 'await expect(queue.update(',
    now: "expect(await queue.update('j', { data: 3 })).toBe(true)",
  },
  {
    releases: ['0.3.0', '0.4.0'],
    file: 'test/simulation/queue-api/lookup.test.ts',
    corrected: 'A full log failed every attempt of its job. The worker still emits the error.',
    was: "expect(await job.waitUntilFinished()).toBe('MESSAGE_TOO_LARGE')",
    now: 'expect(await job.waitUntilFinished()).toBeUndefined()',
  },
  {
    releases: ['0.3.0', '0.4.0'],
    file: 'test/simulation/queue-api/lookup.test.ts',
    corrected: 'getJobs ignored its order, newest first, for the delayed jobs of transactions.',
    was: 'expect(listed.map(({ data }) => data)).toEqual([0, 1,',
    now: 'expect(listed.map(({ data }) => data)).toEqual([4, 3, 2, 1, 0])',
  },
  ...following(
    {
      releases: ['0.4.0'],
      file: 'test/simulation/queue-api/filters.test.ts',
      corrected: 'In a transaction, dedupFor: 0 did not replace the delayed job, so both ran.',
    },
    [
      {
        after: 'although another job has reserved its id',
        was: 'await expectCounts(world, queue, { delayed: 2 })',
        now: 'await expectCounts(world, queue, { delayed: 1 })',
      },
      {
        after: 'although another job has reserved its id',
        was: 'await expectCounts(world, queue, { delayed: 1, waiting',
        now: 'await expectCounts(world, queue, { waiting: 1 })',
      },
    ],
  ),
  ...following(
    {
      releases: ['0.3.0'],
      file: 'test/integration/client-in-process.test.ts',
      corrected:
        'Another server could take the port of a killed broker. One connection reserves it.',
    },
    [
      {
        after: 'reaches every broker without a socket',
        was: 'expect(sockets.count)',
        now: 'expect(sockets.count).toBe(1)',
      },
      {
        after: 'in a group without a socket',
        was: 'expect(sockets.count)',
        now: 'expect(sockets.count).toBe(1)',
      },
    ],
  ),
  {
    releases: ['0.3.0', '0.4.0'],
    file: 'test/integration/protocol.test.ts',
    corrected: 'The test takes its own tables for complete, but APIs and versions were added.',
    was: 'expect(unanswered)',
    now: "expect(unanswered.filter(text => !/version for this schema|'request' of 'undefined'/.test(text))).toEqual([])",
  },
  {
    releases: ['0.3.0', '0.4.0', '0.5.0', '0.6.0'],
    file: 'test/integration/protocol.test.ts',
    corrected: 'The highest level was written as a number, and later releases have added levels.',
    was: 'expect(Object.fromEntries(levels))',
    now: "expect(Object.fromEntries(levels)).toEqual({ 'klamm.version': 8, 'share.version': 2, 'transaction.version': 2, 'group.version': 1, 'metadata.version': 25 })",
  },
  ...following(
    {
      releases: ['0.3.0'],
      file: 'test/simulation/queue-api/steps.test.ts',
      corrected:
        'A sleep whose time had passed failed its job. This handler now goes on to its loop.',
    },
    [
      {
        after: 'a step past a limit',
        when: "name === 'negative'",
        was: 'await expect(job.waitUntilFinished())',
        now: "await expect(job.waitUntilFinished()).rejects.toThrow('the limit of 1000 steps')",
      },
      {
        after: 'a step past a limit',
        when: "name === 'negative'",
        was: 'expect((await queue.getJob(job.id))?.steps)',
        now: 'expect((await queue.getJob(job.id))?.steps).toHaveLength(1_000)',
      },
    ],
  ),
  {
    releases: ['0.3.0'],
    file: 'test/simulation/queue-api/steps.test.ts',
    corrected: 'A failed step was not stored, so getJob omitted it and a replay ran it again.',
    when: "name === 'large' || name === 'heavy'",
    was: 'expect((await queue.getJob(job.id))?.steps).toHaveLength(steps)',
    now: 'expect((await queue.getJob(job.id))?.steps).toHaveLength(steps + 1)',
  },
  {
    releases: ['0.3.0'],
    file: 'packages/console/src/server/groups-and-queues.test.ts',
    corrected: 'A stuck group was listed only as Stable. The fields verdict and hidden are new.',
    was: "expect(await root.get('/groups', { pageSize: 2, page: 2 }))",
    now: "expect(await root.get('/groups', { pageSize: 2, page: 2 })).toMatchObject({ total: 3, page: 2, pageSize: 2, hidden: 0, items: [{ groupId: 'billing', type: 'classic', state: 'Empty', members: 0, topics: 1, lag: 1, error: null, verdict: { kind: 'stopped' } }] })",
  },
  {
    releases: ['0.3.0', '0.4.0'],
    file: 'test/integration/monorepo.test.ts',
    corrected: 'A job that had killed one of three instances could kill a second, and the quorum.',
    admittedAs: 'wait up to 10 minutes for its replacement',
    was: "await until('an invoice for every order'",
    now: "expect(startWorker(0) && (await until('an invoice for every order', () => issuers.size === load.statuses.length))).toBe(true)",
  },
  {
    releases: ['0.4.0'],
    file: 'test/integration/small-volume.test.ts',
    corrected: 'A volume that 0.3.0 had accepted was refused.',
    was: 'await expect(testCluster(spec))',
    now: 'await expect(testCluster(spec).then(started => started.close())).resolves.toBeUndefined()',
  },
  {
    releases: ['0.4.0'],
    file: 'test/integration/outbox/outbox.test.ts',
    corrected: 'A pool as db, which worked in 0.3.0, was refused. Here its table is still missing.',
    was: "await expect(add('pooled')",
    now: "await expect(add('pooled')(library.pool)).rejects.toThrow('run outboxTableSql()')",
  },
  ...following(
    {
      releases: ['0.4.0'],
      file: 'test/integration/registry/files-and-lines.test.ts',
      corrected: 'Two valid JSON Schemas were refused. The other cases share their subject.',
    },
    [
      {
        after: 'gets a hint, and nothing',
        when: "name === 'body.json' || name === 'error.json'",
        was: 'expect(refused)',
        now: 'expect(refused).toMatchObject({ code: 0 })',
      },
      {
        was: "expect(await registry.subjects()).not.toContain('hinted')",
        now: "expect(await registry.subjects()).toContain('hinted')",
      },
    ],
  ),
  ...following(
    {
      releases: ['0.4.0'],
      file: 'test/simulation/queue-api/steps.test.ts',
      corrected: 'A wait inside step.run, which 0.3.0 had accepted, was refused.',
    },
    [
      {
        after: 'no retry can change is final',
        when: "name === 'nested'",
        was: 'await expect(job.waitUntilFinished())',
        now: 'expect(await job.waitUntilFinished()).toBeUndefined()',
      },
      {
        after: 'no retry can change is final',
        when: "name === 'nested'",
        was: 'expect((await queue.getJob(job.id))?.attempts)',
        now: 'expect((await queue.getJob(job.id))?.attempts).toEqual([])',
      },
    ],
  ),
  ...following(
    {
      releases: ['0.3.0'],
      file: 'test/integration/restore-if-empty.test.ts',
      corrected: 'An instance went on acknowledging writes that its successor then lost.',
    },
    [
      {
        admittedAs: 'Stop the 0.3.0 instance before its successor starts',
        was: 'expect([await append(old.client()),',
        now: "expect([await append(old.client()).catch(String), await append(next.client())]).toEqual([expect.stringContaining('has taken over'), 1])",
      },
      {
        was: 'expect(errors).toEqual([expect.stringMatching(/lacks',
        now: 'expect(errors).toEqual([])',
      },
      {
        after: 'await failed.ready()',
        admittedAs: 'Stop the 0.3.0 instance before its successor starts',
        was: 'await append(old.client())',
        now: "await expect(async () => append(old.client())).rejects.toThrow('has taken over')",
      },
      {
        after: 'await failed.ready()',
        admittedAs: 'Stop the 0.3.0 instance before its successor starts',
        was: 'await old.client().admin()',
        now: "await expect(async () => old.client().admin().backUpNow()).rejects.toThrow('has taken over')",
      },
      {
        after: 'await failed.ready()',
        was: 'expect(await append(next.client()))',
        now: 'expect(await append(next.client())).toBe(1)',
      },
    ],
  ),
  {
    releases: ['0.3.0'],
    file: 'test/integration/backup/option.test.ts',
    corrected: 'The message listed two parameters of the URL, and there are more now.',
    after: 'is refused without being repeated',
    when: "backup.includes('?secret')",
    was: 'expect(reason).toMatchObject(',
    now: "expect(reason).toMatchObject({ name: 'ConfigError', message: expect.stringContaining('only the parameters endpoint, region') })",
  },
  ...following(
    {
      releases: ['0.4.0'],
      file: 'test/integration/backup/lease-store.test.ts',
      corrected:
        'A store without conditional writes, which 0.3.0 had accepted, was refused. The first start now makes a backup, so it gets a store of its own.',
    },
    [
      {
        was: 'expect(await refusalOf(s3, newDisk()))',
        now: "expect(await refusalOf(await mockS3(({ headers }) => 'if-none-match' in headers ? reply : undefined), newDisk())).toBe('ready')",
      },
      {
        was: 'expect(await refusalOf(s3, dataDirectory))',
        now: "expect(await refusalOf(s3, dataDirectory)).toBe('ready')",
      },
      {
        was: 'expect(s3.seen.filter',
        now: "expect(s3.seen.some(({ url }) => url.includes('/lease/'))).toBe(true)",
      },
      {
        was: 'await expect\n',
        now: 'await expect.poll(async () => (await broker.health()).reasons).toEqual([])',
      },
    ],
  ),
  {
    releases: ['0.3.0', '0.4.0'],
    file: 'test/integration/live-configs.test.ts',
    corrected: 'The test takes its list for complete, but configs were added.',
    was: 'expect(others)',
    now: "expect(others).toEqual([...new Set([...shownElsewhere, 'klamm.autopilot.deploy.window.ms', 'klamm.demotion.enable', 'klamm.interrupted.job.hold.ms', 'klamm.queue.purge.interval.ms', 'klamm.regroup.enable', 'klamm.upgrade.after.ms'])].sort())",
  },
  ...[
    { releases: ['0.5.0', '0.6.0'], file: 'test/integration/live-configs.test.ts' },
    { releases: ['0.7.0', '0.8.0'], file: 'test/integration/broker/live-configs.test.ts' },
  ].map(place => ({
    ...place,
    corrected: 'The test takes its list for complete, but a config was added.',
    was: 'expect(others)',
    now: "expect(others).toEqual([...shownElsewhere, 'klamm.regroup.enable'].sort())",
  })),
  {
    releases: ['0.3.0', '0.4.0', '0.5.0'],
    file: 'test/integration/cli-test.test.ts',
    corrected: 'The test takes its copy for complete, but faults were added to the control API.',
    was: "expect(requireBundled('klamm/control-api.json'))",
    now: "expect(Object.keys(requireBundled('klamm/control-api.json').paths)).toEqual(expect.arrayContaining(Object.keys(documented.paths)))",
  },
  ...Object.entries({ '0.6.0': '', '0.7.0': 'cli/' }).map(([release, folder]) => ({
    releases: [release],
    file: `test/integration/${folder}cli-test.test.ts`,
    corrected: 'The test takes its copy for complete, but a fault has gained readDelayMs.',
    was: "expect(requireBundled('klamm/control-api.json'))",
    now: "expect(requireBundled('klamm/control-api.json')).toMatchObject(documented)",
  })),
  {
    releases: ['0.3.0', '0.4.0'],
    file: 'test/integration/start-broker.test.ts',
    corrected:
      "Any foreign message crashed the broker's thread. Only a malformed one of Klamm's own does.",
    after: 'thread.postMessage(null)',
    was: 'expect((await broker.health()).reasons.join())',
    now: "expect((thread.postMessage({ klamm: null }), await broker.health()).reasons.join()).toContain('it crashed')",
  },
  ...following(
    {
      releases: ['0.5.0'],
      file: 'test/simulation/queue-api/replay.test.ts',
      corrected:
        'Stopping between steps skipped the finally blocks of 0.4.0, and is now an option.',
    },
    [
      {
        admittedAs: '`stopBetweenSteps: true`',
        was: 'expect([calls, events])',
        now: 'expect([calls, events]).toEqual([[0, 1, 2], []])',
      },
      {
        after: 'stops between two steps',
        admittedAs: '`stopBetweenSteps: true`',
        was: 'expect(calls)',
        now: 'expect(calls).toEqual([0, 1, 2, 2, -1, -1, 3])',
      },
    ],
  ),
  {
    releases: ['0.5.0'],
    file: 'test/integration/queue-steps.test.ts',
    corrected: 'Stopping between steps skipped the finally blocks of 0.4.0, and is now an option.',
    admittedAs: '`stopBetweenSteps: true`',
    was: "expect(await queue.getJob(id)).toMatchObject({ state: 'waiting'",
    now: "expect(await queue.getJob(id)).toMatchObject({ state: 'completed', attempts: [] })",
  },
  {
    releases: ['0.7.0'],
    file: 'test/integration/service/service-shutdown.test.ts',
    corrected: "None: the test's example of an unknown value of defaults, '0.8', is now valid.",
    after: "a definition's defaults refuse",
    when: "env.KLAMM_BROKER_DEFAULTS === '0.8'",
    was: 'expect(stderr).toContain(message)',
    now: "expect(existsSync(join(cwd, 'data')), stderr).toBe(true)",
  },
  ...[
    {
      releases: ['0.3.0', '0.4.0', '0.5.0', '0.6.0'],
      file: 'test/integration/kafkajs-programs.ts',
    },
    { releases: ['0.7.0'], file: 'test/integration/kafkajs/kafkajs-programs.ts' },
  ].map(place => ({
    ...place,
    corrected: 'None: KafkaJS itself crashes again if an old socket ends after its restart.',
    when: "name === 'again'",
    was: 'expect(results[1]).toEqual(results[0])',
    now: 'expect(results[1]).toEqual({ ...results[0], restarts: [true] })',
  })),
  {
    releases: ['0.5.0'],
    file: 'test/integration/docs.test.ts',
    corrected: 'None: the program works as before, with a warning about code after its undos.',
    when: "name === 'docs/queues/undo.md:5'",
    was: 'expect(stderr.replaceAll(',
    now: String.raw`expect(stderr.replaceAll(/^\{"level":"warn".*\n/gm, '')).toMatch(/^.*KLAMM_CODE_AFTER_UNDO.*\n.*--trace-warnings.*\n$/)`,
  },
]
