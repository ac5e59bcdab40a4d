// The options that select jobs.

import { type Command, InvalidArgumentError, Option } from 'commander'

export interface FilterOptions {
  readonly name?: string | undefined
  readonly group?: string | undefined
  readonly search?: string | undefined
  readonly error?: string | undefined
}

/** Its value is in the field `group`. */
export function tenantOption(description: string): Option {
  return new Option('--tenant, --group <tenant>', description)
}

/** In a listing an empty search matches every job, and the last of a repeated option counts. */
export function withFilters<C extends Command>(
  command: C,
  { isListing = false, isLiteral = false } = {},
): C {
  const value = (text: string, before?: string) => filterValue(text, isListing ? undefined : before)
  const tenant = tenantOption('only jobs of this tenant or, in an ordered queue, with this key')
  return command
    .option('--name <name>', 'only jobs with this name', isListing ? String : onlyOnce)
    .addOption(tenant.argParser(value))
    .option(
      '--search <text>',
      `only jobs with ${isLiteral ? '' : 'this tenant or key, or '}this text in their id, name, payload, error or causes`,
      (text: string, before?: string) =>
        text === '' && isListing ? undefined : value(text, before),
    )
    .option(
      '--error <id>',
      'only jobs with this error, as `klamm queue errors` lists it',
      filterValue,
    )
}

/** An unset shell variable must not select every job. */
function filterValue(text: string, before: string | undefined): string {
  if (text === '') throw new InvalidArgumentError('must not be empty')
  return onlyOnce(text, before)
}

function onlyOnce(text: string, before: string | undefined): string {
  if ((before ?? text) !== text) throw new InvalidArgumentError('must be given only once')
  return text
}

export function filterIn({ name, group, search, error }: FilterOptions): FilterOptions {
  return { name, group, search, error }
}

/** Empty without a filter. */
export function filterText({ name, group, search, error }: FilterOptions): string {
  return Object.entries({ tenant: group, name, search, error })
    .flatMap(([label, value]) => (value === undefined ? [] : `${label} ${JSON.stringify(value)}`))
    .join(', ')
}
