/** Does nothing. Use it as a default callback, or for a result or rejection that is handled elsewhere. */
export function noop(): void {}
