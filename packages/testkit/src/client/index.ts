// The entry point `@actor/testkit/client`, which needs `@actor/client`. It contains only exports.
export { testClient, type TestClient, type TestClientOptions } from './test-client.ts';
