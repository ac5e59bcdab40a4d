// The build substitutes this for `Error` after `instanceof`. Jest runs a package in its own realm,
// where the errors of Node's modules, such as ENOENT, are not instances of the global `Error`.

import { types } from 'node:util'

export const AnyError = {
  [Symbol.hasInstance]: (value: unknown): boolean =>
    value instanceof Error || types.isNativeError(value),
}
