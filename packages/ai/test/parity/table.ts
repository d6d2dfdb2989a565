import { providerNames } from '../providers/mock-provider.ts';
import { chatbotCases } from './chatbot-cases.ts';
import { dataCases } from './data-cases.ts';
import { errorCases } from './error-cases.ts';
import { toolCases } from './tool-cases.ts';

const cases = [...chatbotCases, ...toolCases, ...dataCases, ...errorCases];

/** Each case with each of its providers. */
export const allRows = cases.flatMap((one) =>
  (one.providers ?? providerNames).map((provider) => [one.name, provider, one] as const),
);

/** Each case once. The providers take turns. */
export const rows = cases.flatMap((one, index) => {
  const own = allRows.filter(([name]) => name === one.name);
  return own.slice(index % own.length).slice(0, 1);
});
