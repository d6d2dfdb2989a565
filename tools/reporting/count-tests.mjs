// Prints "<passed> <failed> <skipped>" from a Vitest JSON report and the run's exit code. A failure outside any
// test (a load error, a hook or an unhandled error) counts as one failed test.
import { readFileSync } from 'node:fs';

const [path = '', exitCode = '1'] = process.argv.slice(2);
const { numPassedTests, numPendingTests, testResults } = JSON.parse(readFileSync(path, 'utf8'));
const failedIn = ({ status, assertionResults }) => {
  const failed = assertionResults.filter((result) => result.status === 'failed').length;
  return status === 'failed' ? Math.max(failed, 1) : failed;
};
const failed = testResults.reduce((sum, file) => sum + failedIn(file), 0);
console.log(`${numPassedTests} ${failed === 0 && exitCode !== '0' ? 1 : failed} ${numPendingTests}`);
