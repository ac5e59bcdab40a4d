// The programs of `npm run bench -- NAME` and `npm run suite -- NAME`. Without a known name it
// lists them. The program replaces this process, so it gets the signals and sets the exit code.

import { join } from 'node:path'
import { repositoryRoot } from './repository.ts'

type Program = readonly [path: string, description: string, ...nodeFlags: string[]]

/** KafkaJS sets timers with negative delays. */
const forKafkaJs = '--disable-warning=TimeoutNegativeWarning'

export const programs: Readonly<Record<string, Readonly<Record<string, Program>>>> = {
  bench: {
    micro: ['bench/src/micro.ts', 'checksums, codecs, Raft and the store against their baselines'],
    cluster: ['bench/src/against/main.ts', 'brokers against Kafka, NATS, Redis or a checkout'],
    ways: ['bench/src/ways/main.ts', 'brokers in threads, in processes and inline, on each Node'],
    'small-writes': ['bench/src/small-writes/main.ts', 'small writes against the last release'],
    queue: ['bench/src/queues/main.ts', 'the job queue against BullMQ and pg-boss'],
    publish: [
      'bench/src/publish/main.ts',
      'measures all published comparisons, and writes the pages',
    ],
    client: ['bench/src/clients/main.ts', 'the client against three other Kafka clients'],
    rebalances: [
      'bench/src/rebalances/main.ts',
      'a rolling deploy and a busy partition, by client',
    ],
    scale: ['bench/src/scale/main.ts', 'small requests and idle cost by the size of a cluster'],
    idle: ['bench/src/idle/main.ts', 'the memory and CPU time that Klamm adds to an idle service'],
    retained: ['bench/src/retained/main.ts', 'memory and start-up time by retained batches'],
    backlog: ['bench/src/backlog.ts', 'what waiting jobs and idle queues cost a broker'],
    soak: ['bench/src/queues/service/soak-main.ts', 'every kind of job for 30 minutes'],
    calm: ['bench/src/queues/service/calm-main.ts', 'the memory of a calm service for an hour'],
    sick: ['bench/src/sick/main.ts', 'one sick instance of three, against Kafka and NATS'],
    'cold-reads': ['bench/src/cold-reads/main.ts', 'requests beside reads of uncached records'],
    messages: ['test/simulation/costs/main.ts', 'the frames, flushes and timers of a service'],
    simulate: ['test/simulation/aim/main.ts', 'the seeds and seconds until simulate finds a bug'],
    'find-bugs': ['test/integration/find-bugs/main.ts', 'findBugs on twelve bugs and their twins'],
    endurance: ['bench/src/endurance.ts', 'the store under sustained writes with retention'],
    journal: ['bench/src/journal.ts', 'small appends with and without the journal'],
    erasure: ['bench/src/erasure.ts', 'the bytes that a broker rewrites after a removal'],
    'test-cluster': ['bench/src/test-cluster/main.ts', 'a reset against a new test cluster'],
  },
  suite: {
    long: [
      'test/long/main.ts',
      'slow test files, more seeds, known bugs, upgrades; all with --full',
    ],
    sim: ['test/simulation/main.ts', 'a cluster under faults in virtual time, by seed'],
    'sim:elastic': [
      'test/simulation/elastic/main.ts',
      'instances that join, leave and lose their disks in virtual time',
    ],
    'sim:jobs': ['test/simulation/jobs/main.ts', 'job stores under faults against a model'],
    'sim:definitions': [
      'test/simulation/definitions/main.ts',
      'deploys and rollbacks of a queue definition, beside an operator',
    ],
    'sim:builds': [
      'test/simulation/builds/main.ts',
      'three services deploy and roll back a series of builds',
    ],
    'sim:subscriptions': [
      'test/simulation/subscriptions/main.ts',
      'a topic and its subscriptions under faults',
    ],
    'sim:keeping': ['test/simulation/keeping/main.ts', 'work that is left alone for weeks'],
    'sim:admission': [
      'test/simulation/admission/main.ts',
      'one program for every way into a queue',
    ],
    'sim:bullmq': ['test/simulation/bullmq/main.ts', "BullMQ's backend under faults"],
    'sim:backup': ['test/simulation/backup/main.ts', 'backups and restores under faults'],
    'sim:copies': ['test/simulation/copies/main.ts', 'copied disks beside their originals'],
    'sim:slow': ['test/simulation/slow/main.ts', 'the latency of clients while a broker is slow'],
    'sim:tier': ['test/simulation/tier/main.ts', 'a tiered topic under faults'],
    'sim:registry': ['test/simulation/registry/main.ts', 'the schema registry under faults'],
    'sim:bugs': [
      'test/simulation/mutations/main.ts',
      'whether the simulation finds each known bug',
    ],
    chaos: ['test/chaos/main.ts', 'real faults in broker processes under full load'],
    'chaos:deploys': [
      'test/chaos/deploys/main.ts',
      'rolling and blue-green deploys of a service with a backlog, under load',
    ],
    'chaos:queue': ['test/chaos/queue/main.ts', 'job queues while brokers and workers are killed'],
    'chaos:scaling': [
      'test/chaos/scaling/main.ts',
      'a service that scales up and down, and replaces its instances',
    ],
    history: ['test/history/main.ts', 'checks a history that `chaos` has recorded'],
    'power-cuts': ['test/power-cuts/main.ts', 'the disk states that a power cut can leave'],
    damage: ['test/damage/main.ts', 'damaged files of one broker of three, which it must repair'],
    'damage:files': ['test/damage/files/main.ts', 'damaged bytes of small files, in the engine'],
    fuzz: ['test/fuzz/main.ts', 'random and malformed frames against a broker'],
    intrude: ['test/authorization/main.ts', 'random requests against a reference authorizer'],
    memory: ['test/memory/main.ts', 'whether flooded brokers stay within their memory budget'],
    'interop:kafka': ['test/integration/interop/main.ts', 'real clients against any Kafka cluster'],
    'interop:rebalances': [
      'test/integration/interop/rebalances/main.ts',
      'rebalance hooks beside a Java member',
    ],
    'guide-bugs': ['test/integration/guide-bugs/main.ts', 'findBugs on the guides and examples'],
    'interop:diff': [
      'test/integration/interop/differential/main.ts',
      'the same scenarios on Apache Kafka and on Klamm',
      forKafkaJs,
    ],
    'interop:apps': [
      'test/integration/interop/applications/main.ts',
      'Kafka Streams, Connect and MirrorMaker while brokers are killed',
    ],
    'interop:aws': ['test/integration/aws/interop/main.ts', "AWS's tools against the MSK API"],
    runtimes: ['test/runtimes/main.ts', 'the tarball in Next.js, Bun and Deno'],
    platforms: ['test/platforms/main.ts', 'the tarball on arm64, musl and Windows; the Dockerfile'],
    'released-programs': [
      'test/compatibility/programs/main.ts',
      "the examples and manual programs of the last release, on today's package",
    ],
    'upgrade-test': [
      'test/compatibility/upgrade/main.ts',
      'a rolling upgrade from the last release, under load',
      forKafkaJs,
    ],
    'record-release': [
      'test/compatibility/main.ts',
      'records a release for the compatibility test',
    ],
    'protocol:compare': [
      'scripts/compare-protocol.ts',
      "the message tables against Kafka's definitions",
    ],
  },
}

function launch([script = '', name, ...args]: readonly string[]): void {
  const named = new Map(Object.entries(programs[script] ?? {}))
  const program = named.get(name ?? '')
  if (program !== undefined) {
    const [path, , ...flags] = program
    const { execPath } = process
    process.execve?.(execPath, [execPath, ...flags, join(repositoryRoot, path), ...args])
    throw new Error(`programs cannot be started on ${process.platform}`)
  }
  const lines = [...named].map(([each, [, description]]) => `  ${each.padEnd(18)}${description}`)
  const usage = `Usage: npm run ${script} -- NAME [OPTIONS]\n\n${lines.join('\n')}`
  if (name === undefined || name === '--help' || name === '-h') console.log(usage)
  else {
    console.error(`unknown name '${name}'\n\n${usage}`)
    process.exitCode = 2
  }
}

if (import.meta.main) launch(process.argv.slice(2))
