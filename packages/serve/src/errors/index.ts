export { errorResponse } from './error-response.ts';
