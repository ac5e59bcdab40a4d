// The SQL libraries that the outbox recognizes, each opened as its manual says.

import { createRequire } from 'node:module'
import type { OutboxOptions } from '@klamm/client'
import pg from 'pg'

export type Db = OutboxOptions['pool']

interface Library extends AsyncDisposable {
  readonly pool: Db
  /** Rolls back if `work` rejects. */
  transaction(work: (db: Db) => Promise<unknown>): Promise<unknown>
}

function library(pool: Db, transaction: Library['transaction'], end: () => Promise<void>): Library {
  return { pool, transaction, [Symbol.asyncDispose]: end }
}

/** What `prisma generate` writes for a schema without models, around Prisma's own runtime. */
async function prismaClientClass() {
  const { getPrismaClient } = await import('@prisma/client/runtime/client')
  const require = createRequire(import.meta.url)
  const compiler = '@prisma/client/runtime/query_compiler_small_bg.postgresql'
  const wasm = () => Buffer.from(require(`${compiler}.wasm-base64.js`).wasm, 'base64')
  return getPrismaClient({
    ...{ previewFeatures: [], clientVersion: '7', engineVersion: '', activeProvider: 'postgresql' },
    inlineSchema: 'datasource db {\n  provider = "postgresql"\n}\n',
    runtimeDataModel: { models: {}, enums: {}, types: {} },
    parameterizationSchema: { strings: [], graph: 'AAAA' },
    compilerWasm: {
      importName: './query_compiler_small_bg.js',
      getRuntime: async () => require(`${compiler}.js`),
      getQueryCompilerWasmModule: async () =>
        new (Reflect.get(globalThis, 'WebAssembly').Module)(wasm()),
    },
  })
}

export const libraries: Readonly<Record<string, (url: string) => Promise<Library>>> = {
  async prisma(connectionString) {
    const { PrismaPg } = await import('@prisma/adapter-pg')
    const PrismaClient = await prismaClientClass()
    const prisma = new PrismaClient({ adapter: new PrismaPg({ connectionString }) })
    const patiently = { maxWait: 60_000, timeout: 60_000 }
    return library(
      prisma,
      work => prisma.$transaction(work, patiently),
      () => prisma.$disconnect(),
    )
  },
  async drizzle(url) {
    const db = (await import('drizzle-orm/node-postgres')).drizzle(url)
    return library(
      db,
      work => db.transaction(tx => work(tx)),
      () => db.$client.end(),
    )
  },
  async 'drizzle-client'(url) {
    const db = (await import('drizzle-orm/node-postgres')).drizzle(url)
    return library(
      db.$client,
      work => db.transaction(tx => tx.transaction(work)),
      () => db.$client.end(),
    )
  },
  async 'drizzle-postgres.js'(url) {
    const db = (await import('drizzle-orm/postgres-js')).drizzle(url)
    return library(
      db,
      work => db.transaction(tx => work(tx)),
      () => db.$client.end(),
    )
  },
  async knex(connection) {
    const knex = (await import('knex')).default({ client: 'pg', connection })
    return library(
      knex,
      work => knex.transaction(trx => work(trx)),
      () => knex.destroy(),
    )
  },
  async kysely(connectionString) {
    const { CamelCasePlugin, Kysely, PostgresDialect } = await import('kysely')
    const dialect = new PostgresDialect({ pool: new pg.Pool({ connectionString }) })
    const db = new Kysely({ dialect, plugins: [new CamelCasePlugin()] })
    return library(
      db,
      work => db.transaction().execute(trx => work(trx)),
      () => db.destroy(),
    )
  },
  async 'postgres.js'(url) {
    const sql = (await import('postgres')).default(url)
    return library(
      sql,
      work => sql.begin(tx => work(tx)),
      () => sql.end(),
    )
  },
  async sequelize(url) {
    const sequelize = new (await import('sequelize')).Sequelize(url, { logging: false })
    return library(
      sequelize,
      work => sequelize.transaction(t => work(t)),
      () => sequelize.close(),
    )
  },
  async typeorm(url) {
    const { DataSource } = await import('typeorm')
    const source = await new DataSource({ type: 'postgres', url }).initialize()
    return library(
      source,
      work => source.transaction(manager => work(manager)),
      () => source.destroy(),
    )
  },
}
