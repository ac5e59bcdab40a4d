// The PostgreSQL of the programs in this folder. A process has one, which each run empties.

import { PGlite } from '@electric-sql/pglite'
import type { Simulation } from 'klamm/simulation'

const schema = `
  DROP SCHEMA public CASCADE; CREATE SCHEMA public;
  CREATE TABLE effects (id int, key int UNIQUE);
  CREATE TABLE marks (id int PRIMARY KEY);
  CREATE TABLE accounts (id int PRIMARY KEY, value int);
  INSERT INTO accounts VALUES (0, 0), (1, 0)`

/** Resolves with the first column of the rows. */
export type Sql = (text: string, ...values: unknown[]) => Promise<number[]>

export const postgres: PGlite = await PGlite.create()

export async function emptyDatabase(world: Simulation): Promise<Sql> {
  await world.real(() => postgres.exec(schema))
  return async (text, ...values) => {
    const { rows } = await world.real(() => postgres.query<object>(text, values))
    return rows.map(row => Object.values(row)[0])
  }
}
