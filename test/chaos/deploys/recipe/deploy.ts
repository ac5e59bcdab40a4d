// Deploys one form of the recipe on three instances: first rolling with kept disks, and then
// blue-green with new ones.

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { get } from 'node:http'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { inAnHour } from '../../../integration/first-deploy.ts'
import { freePorts } from '../../../integration/free-ports.ts'
import { report } from '../platform.ts'
import { type Build, type Builder, buildNestGateway, buildPlain } from './builds.ts'
import { Instance } from './instance.ts'
import { Load } from './load.ts'
import { guide, variablesIn } from './manual.ts'

/** Each machine has a port for peers, HTTP and metrics. The last one has no disk. */
const machines = { blue: [0, 1, 2], green: [3, 4, 5], api: 6, count: 7 } as const
const addEveryMs = 700

/** Resolves with a summary. */
export async function deployRecipe(builder: Builder, directory: string): Promise<string> {
  const build = await builder(join(directory, 'project'))
  const startMs = performance.now()
  await using service = new Service(build, directory, await freePorts(3 * machines.count))

  await service.startAlone()
  const first = await service.startFirst()
  await service.startTraffic()
  const blue: Instance[] = []
  for (const [machine, old] of first.entries()) {
    await service.stop([old])
    if (machine === 0) await service.startBroken(machine)
    blue.push(await service.start(machine))
  }
  const green = await Promise.all(machines.green.map(machine => service.start(machine)))
  await service.stop(blue)
  for (const machine of machines.blue) rmSync(service.diskOf(machine), { recursive: true })
  await Promise.all(green.map(each => service.passes(each, 'readyz')))
  return `${await service.check()}; ${((performance.now() - startMs) / 1_000).toFixed(0)} s`
}

/** A build whose workers never start stops a deploy at its first instance, on any disk. */
export async function deployWithoutWorkers(directory: string): Promise<string> {
  const build = await buildPlain(join(directory, 'project'))
  await using service = new Service(build, directory, await freePorts(3 * machines.count))
  const good = await service.startFirst()
  await service.startTraffic()
  await service.retire(good.shift()!)
  await service.startBroken(0)
  good.push(await service.start(0))
  await service.startBroken(machines.green[0])
  await Promise.all(good.map(each => service.passes(each, 'readyz')))
  return await service.check()
}

/** An idle Socket.IO visitor's long poll is answered at the signal, and the exit code is 0. */
export async function stopWithVisitor(directory: string): Promise<string> {
  const build = await buildNestGateway(join(directory, 'project'))
  await using service = new Service(build, directory, await freePorts(3 * machines.count))
  const [instance] = await service.startFirst()
  const path = '/socket.io/?EIO=4&transport=polling'
  const { sid } = JSON.parse((await text(await instance!.get(path))).slice(1))
  const session = `${instance!.url}${path}&sid=${sid}`
  await (await fetch(session, { method: 'POST', body: '40' })).text()
  assert.match(await (await fetch(session)).text(), /^40/, 'the visitor has not connected')
  // Node sends the 100 as it passes the request on, so the poll is open at the signal.
  const poll = get(session, { agent: false, headers: { expect: '100-continue' } })
  await once(poll, 'continue')
  const answer = once(poll, 'response').then(([response]) => response.resume().statusCode, String)
  await service.retire(instance!)
  assert.equal(await answer, 200)
  return 'the poll was answered, and the exit code was 0'
}

/** Two rolling deploys with a CPU limit: with kept disks, and then with new ones. */
export async function deployLimited(cores: number, directory: string): Promise<string> {
  const build = await buildPlain(join(directory, 'project'))
  await using service = new Service(build, directory, await freePorts(3 * machines.count))
  service.cores = cores
  const timed = <T>(what: string, step: Promise<T>, startMs = performance.now()): Promise<T> =>
    step.finally(() => report(what, startMs))
  const running = await timed('start', service.startFirst())
  await service.startTraffic(300)
  const probes: Promise<boolean>[] = []
  using _timer = setInterval(() => probes.push(service.isAnyReady()), 1_000)
  for (const machine of machines.blue) {
    await timed('stop', service.retire(running.shift()!))
    running.push(await timed('start on a kept disk', service.start(machine)))
  }
  for (const machine of machines.green) {
    await timed('start on a new disk', service.start(machine))
    await timed('stop', service.retire(running.shift()!))
  }
  const summary = await service.check()
  const unready = (await Promise.all(probes)).filter(isReady => !isReady).length
  assert.equal(unready, 0, `none was ready in ${unready} of ${probes.length} probes; ${summary}`)
  return summary
}

class Service implements AsyncDisposable {
  /** The CPU limit of each instance. */
  cores: number | undefined
  readonly #build: Build
  readonly #directory: string
  readonly #firstPort: number
  readonly #load: Load
  readonly #secret = randomBytes(32).toString('hex')
  readonly #all: Instance[] = []
  /** The instances behind the load balancer, with the requests that it has sent them. */
  readonly #serving = new Map<Instance, Promise<void>[]>()
  /** Only beside workers without routes. */
  #api: Instance | undefined
  #traffic: NodeJS.Timeout | undefined

  constructor(build: Build, directory: string, firstPort: number) {
    this.#build = build
    this.#directory = directory
    this.#firstPort = firstPort
    this.#load = new Load(directory)
  }

  diskOf(machine: number): string {
    return join(this.#directory, `data-${machine}`)
  }

  /** Without a cluster, an instance answers its probes, and stops cleanly. */
  async startAlone(): Promise<void> {
    const instance = this.#launch(0, this.#build.args, {})
    await this.passes(instance, 'livez')
    for (const probe of ['readyz', 'startupz'])
      assert.equal(await this.#probe(instance, probe), 503, `${probe} must fail without a cluster`)
    await instance.stop()
  }

  /** The first deploy, as on a platform without a shell. */
  startFirst(): Promise<Instance[]> {
    const first = { KLAMM_BROKER_BOOTSTRAP: inAnHour() }
    return Promise.all(machines.blue.map(machine => this.start(machine, first)))
  }

  /** Resolves when the instance is ready. */
  async start(machine: number, variables: NodeJS.Dict<string> = {}): Promise<Instance> {
    const instance = this.#launch(machine, this.#build.args, variables)
    await this.passes(instance, 'readyz')
    await this.passes(instance, 'startupz')
    if (this.#build.apiArgs === undefined) this.#serving.set(instance, [])
    return instance
  }

  /** No probe may let the deploy go on, also once the broker is ready. Resolves at the exit. */
  async startBroken(machine: number): Promise<void> {
    const instance = this.#launch(machine, this.#build.args, { BROKEN: 'true' })
    await instance.until('has a ready broker', async () => {
      const isUp = instance.has('copied') && (await this.#probe(instance, 'livez')) === 200
      for (const probe of ['readyz', 'startupz'])
        assert.notEqual(await this.#probe(instance, probe), 200, `${probe} passes without workers`)
      return isUp
    })
    await instance.failStart()
  }

  passes(instance: Instance, probe: string): Promise<void> {
    return instance.until(
      `passes ${probe}`,
      async () => (await this.#probe(instance, probe)) === 200,
    )
  }

  async startTraffic(everyMs = addEveryMs): Promise<void> {
    const { apiArgs } = this.#build
    if (apiArgs !== undefined) {
      this.#api = this.#launch(machines.api, apiArgs, { KLAMM_BROKER_DATA_DIRECTORY: undefined })
      await this.passes(this.#api, 'startupz')
      this.#serving.set(this.#api, [])
    }
    let turn = 0
    this.#traffic = setInterval(() => {
      const [api, requests] = [...this.#serving][turn++ % this.#serving.size]!
      requests.push(this.#load.add(api))
    }, everyMs)
  }

  /** Signals the instances together, each with open work. */
  async stop(instances: readonly Instance[]): Promise<void> {
    for (const each of instances) {
      await this.#load.openJob(each, this.#api ?? each)
      if (this.#api === undefined) await this.#load.openRequests(each)
      const requests = this.#serving.get(each) ?? []
      this.#serving.delete(each)
      await Promise.all(requests)
    }
    await Promise.all(instances.map(each => each.stop()))
  }

  /** Stops an instance without open work. */
  async retire(instance: Instance): Promise<void> {
    const requests = this.#serving.get(instance) ?? []
    this.#serving.delete(instance)
    await Promise.all(requests)
    await instance.stop()
  }

  async isAnyReady(): Promise<boolean> {
    const probe = (each: Instance) => Promise.race([this.#probe(each, 'readyz'), sleep(3_000)])
    return (await Promise.all(this.#serving.keys().map(probe))).includes(200)
  }

  async check(): Promise<string> {
    clearInterval(this.#traffic)
    for (const api of this.#serving.keys()) await this.#load.add(api)
    return await this.#load.check()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#traffic)
    await Promise.all(this.#all.map(each => each[Symbol.asyncDispose]()))
  }

  #probe(instance: Instance, probe: string): Promise<number | undefined> {
    return instance.status(`${this.#build.probes ?? ''}/${probe}`)
  }

  /** The guide's variables get this machine's values. Instances on one host need own ports too. */
  #launch(machine: number, args: readonly string[], further: NodeJS.Dict<string>): Instance {
    const peers = [...machines.blue, ...machines.green].map(i => `127.0.0.1:${this.#firstPort + i}`)
    const port = this.#firstPort + machines.count + machine
    const own: NodeJS.Dict<string> = {
      KLAMM_BROKER_DATA_DIRECTORY: this.diskOf(machine),
      KLAMM_BROKER_JOIN: peers.join(),
      KLAMM_BROKER_PEERS_SECRET: this.#secret,
      KLAMM_BROKER_METRICS: `127.0.0.1:${port + machines.count}`,
      KLAMM_BROKER_METRICS_TOKEN: this.#secret,
    }
    const stated = Object.entries(variablesIn(guide, 'Variables'))
    const instance = new Instance({
      name: `instance-${this.#all.length}`,
      directory: this.#directory,
      cwd: this.#build.cwd,
      command: [process.execPath, ...args],
      url: `http://127.0.0.1:${port}`,
      variables: {
        ...Object.fromEntries(stated.map(([name, value]) => [name, own[name] ?? value])),
        ...{ PORT: `${port}`, KLAMM_BROKER_PEERS_LISTEN: peers[machine] },
        ...this.#build.variables,
        ...further,
      },
    })
    if (this.cores !== undefined) void instance.limit(this.cores)
    this.#all.push(instance)
    return instance
  }
}
