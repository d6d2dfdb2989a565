// Maps errors from PostgreSQL and its driver to `ActorError`s, with an error code and an outcome that says
// whether the statement may have taken effect.

import { ActorError, type ActorErrorCode, type Outcome } from '@actor/core';
import { isError, messageOf, systemCode } from '@actor/core/plugin';

/** Error codes by SQLSTATE. See https://www.postgresql.org/docs/current/errcodes-appendix.html */
const errorCodesBySqlState: Readonly<Record<string, ActorErrorCode>> = {
  // The next three SQLSTATEs mean a pg_hba.conf rejection, a wrong password and a missing privilege.
  '28000': 'ACTOR_UNAUTHENTICATED',
  '28P01': 'ACTOR_UNAUTHENTICATED',
  '42501': 'ACTOR_UNAUTHENTICATED',
  // The next three SQLSTATEs mean that the database, the schema or the table doesn't exist.
  '3D000': 'ACTOR_CONFIG_INVALID',
  '3F000': 'ACTOR_CONFIG_INVALID',
  '42P01': 'ACTOR_CONFIG_INVALID',
  // This SQLSTATE is data_corrupted.
  XX001: 'ACTOR_STORAGE_CORRUPT',
  // These SQLSTATEs are disk_full and out_of_memory.
  '53100': 'ACTOR_STORAGE_FULL',
  '53200': 'ACTOR_STORAGE_FULL',
};
/** The SQLSTATEs for conflicts with another transaction: serialization_failure and deadlock_detected. */
const conflictSqlStates = new Set(['40001', '40P01']);
/**
 * The SQLSTATEs that close the connection: connection exceptions, server shutdown and transaction timeouts.
 */
const disconnectSqlStatePattern = /^(08...|57P0[1235]|25P0[34])$/;
/**
 * The SQLSTATEs of temporary failures: the server is out of connections, memory or locks, cancelled a slow
 * statement, or is read-only after a failover.
 */
const transientSqlStatePattern = /^(53...|55P03|57...|25006|40...)$/;
/** The SQLSTATEs of system and internal errors, which may crash the server. */
const systemErrorSqlStatePattern = /^(58...|XX...)$/;

interface ServerError {
  /** The severity, which the server may translate into its own locale. */
  readonly severity?: unknown;
}

/**
 * Returns the SQLSTATE of an error, or an empty string if it has none. Codes that start with E are system
 * errors such as EPIPE, not SQLSTATEs.
 */
const sqlStateOf = (error: unknown): string => {
  const code = systemCode(error);
  return typeof code === 'string' && /^(?!E)[0-9A-Z]{5}$/.test(code) ? code : '';
};

/** Returns whether the error ends the session or the server. The outcome of a COMMIT is then unknown. */
function isFatalServerError(error: unknown): boolean {
  const { severity } = Object(error) as ServerError;
  if (severity === 'ERROR') return false;
  return severity === 'FATAL' || severity === 'PANIC' || systemErrorSqlStatePattern.test(sqlStateOf(error));
}

/** Matches the OpenSSL and Node.js error codes for a rejected certificate. */
const certificateErrorCodes = /CERT|UNABLE_TO_VERIFY|HOSTNAME_MISMATCH/;

/**
 * Classifies a login that the driver aborted, for example for a missing password or an untrusted certificate.
 * Most of these errors have no code.
 */
function classifyLoginError(error: unknown): ActorErrorCode | undefined {
  if (!isError(error)) return undefined;
  const message = messageOf(error);
  if (message.startsWith('SASL') || certificateErrorCodes.test(String(systemCode(error))))
    return 'ACTOR_UNAUTHENTICATED';
  return message.includes('does not support SSL') ? 'ACTOR_CONFIG_INVALID' : undefined;
}

/** Returns what to change in the connection string after a failed login. */
function remedyFor(error: unknown, code: ActorErrorCode): string {
  const cause = String(systemCode(error));
  if (cause === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return '. Use the host name in the certificate, or sslmode=verify-ca&uselibpqcompat=true with sslrootcert';
  if (certificateErrorCodes.test(cause))
    return ". Set sslrootcert or PGSSLROOTCERT to your provider's current CA file, or sslmode=no-verify to accept any certificate";
  const lacksTls = code === 'ACTOR_CONFIG_INVALID' && sqlStateOf(error) === '';
  if (lacksTls) return '. Turn on TLS on the server, or set sslmode=disable';
  return cause === '28000' ? '. Check the user and sslmode against what the server allows' : '';
}

/**
 * Returns whether the server rejected the statement cleanly: it had no effect, and the connection is still
 * usable.
 */
export function wasRejectedWithoutEffect(error: unknown): boolean {
  const state = sqlStateOf(error);
  return state !== '' && !disconnectSqlStatePattern.test(state) && !isFatalServerError(error);
}

/**
 * Returns the SQLSTATE of an `ActorError`'s cause, or of a raw driver error from an application's statement.
 */
const underlyingSqlState = (error: unknown): string =>
  sqlStateOf(error instanceof ActorError ? error.cause : error);

/** Returns whether the error is a transaction conflict, so that a retry may succeed. */
export const isTransactionConflict = (error: unknown): boolean =>
  conflictSqlStates.has(underlyingSqlState(error));

/**
 * Returns whether the error is in_failed_sql_transaction, meaning that an earlier statement of the
 * transaction failed.
 */
export const isTransactionAborted = (error: unknown): boolean => underlyingSqlState(error) === '25P02';

/** Returns whether the error is lock_not_available, which `lock_timeout` causes. */
export const isLockTimeout = (error: unknown): boolean => underlyingSqlState(error) === '55P03';

/** Returns whether the error is query_canceled, which `statement_timeout` causes. */
export const isStatementTimeout = (error: unknown): boolean => underlyingSqlState(error) === '57014';

const readOnlySqlState = '25006';

export const isReadOnly = (error: unknown): boolean => underlyingSqlState(error) === readOnlySqlState;

/** Creates the error that a write would produce on a read-only connection. */
export const readOnlyError = (message: string): Error =>
  Object.assign(new Error(message), { code: readOnlySqlState, severity: 'ERROR' });

export const standbyError = (): Error => readOnlyError('the server is a read-only standby');

/**
 * Returns whether an `ActorError` shows that this node can't connect, log in or write. Load causes none of these errors,
 * unlike a timeout or a lack of connections.
 */
export function isAccessRefused(error: unknown): boolean {
  if (!(error instanceof ActorError)) return false;
  const isSystemError = underlyingSqlState(error) === '' && systemCode(error.cause) !== undefined;
  return isSystemError || isReadOnly(error) || error.code === 'ACTOR_UNAUTHENTICATED';
}

/**
 * Converts a driver error to an `ActorError`.
 * @param outcomeIfLost - The outcome to report if the server didn't confirm that the statement had no effect.
 */
export function databaseError(error: unknown, operation: string, outcomeIfLost: Outcome): ActorError {
  const state = sqlStateOf(error);
  const isDown =
    state === '' ||
    disconnectSqlStatePattern.test(state) ||
    (systemErrorSqlStatePattern.test(state) && isFatalServerError(error));
  const isTransient = isDown || transientSqlStatePattern.test(state);
  const known = isDown ? undefined : errorCodesBySqlState[state];
  const code =
    classifyLoginError(error) ?? known ?? (isTransient ? 'ACTOR_STORAGE_UNAVAILABLE' : 'ACTOR_STORAGE_IO');
  return new ActorError(
    code,
    `PostgreSQL failed while ${operation}: ${describeError(error)}${remedyFor(error, code)}`,
    {
      cause: error,
      outcome: wasRejectedWithoutEffect(error) ? 'none' : outcomeIfLost,
      details: state === '' ? {} : { sqlState: state },
    },
  );
}

/**
 * Converts the error of a COMMIT. If a deferred constraint or trigger has rejected the transaction, the
 * application's data is at fault, and the store is not failing.
 */
export function commitError(error: unknown): unknown {
  if (!(error instanceof ActorError) || error.code !== 'ACTOR_STORAGE_IO' || !isApplicationError(error.cause))
    return error;
  const { code, message, cause, outcome, details } = error;
  return new ActorError(code, message, { cause, outcome, details: { ...details, isApplicationError: true } });
}

/** Returns whether an application's statement has failed for a reason other than the state of the server. */
export function isApplicationError(error: unknown): boolean {
  const state = sqlStateOf(error);
  return (
    wasRejectedWithoutEffect(error) &&
    !transientSqlStatePattern.test(state) &&
    !systemErrorSqlStatePattern.test(state)
  );
}

/**
 * Creates the error for a COMMIT that PostgreSQL turned into a ROLLBACK.
 * @param cause - The error of the statement that failed earlier, if known.
 */
export function rolledBackError(operation: string, cause: unknown): ActorError {
  const detail = cause === undefined ? '' : `: ${describeError(cause)}`;
  const message = `PostgreSQL rolled back the transaction while ${operation}, because one of its statements failed${detail}`;
  const details = isApplicationError(cause) ? { isApplicationError: true } : {};
  return new ActorError('ACTOR_STORAGE_IO', message, { cause, outcome: 'none', details });
}

/**
 * Creates the error that is thrown when application code runs `commit` or `rollback` inside a transaction
 * callback. Later statements of the callback would otherwise run outside the transaction.
 */
export function transactionEndedError(operation: string, outcome: Outcome): ActorError {
  const message = `The application ended the transaction while ${operation}. Do not run COMMIT or ROLLBACK in the callback.`;
  return new ActorError('ACTOR_STORAGE_IO', message, { outcome, details: { isApplicationError: true } });
}

export class ResponseTimeoutError extends Error {
  constructor(ms: number) {
    super(`no response within ${ms} ms`);
  }
}

/**
 * Returns an error's message. A failed connection to a multi-address host gives an AggregateError with no
 * message, so the first inner error is used.
 */
function describeError(error: unknown): string {
  if (error instanceof AggregateError && error.errors.length > 0) return describeError(error.errors[0]);
  return messageOf(error);
}
