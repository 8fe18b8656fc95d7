// Calls the node's HTTP API. The token lives in the tab's session storage, and travels only in the Authorization header.

const PATIENCE_MS = 6000;

export const token = {
  get: () => sessionStorage.getItem('token'),
  set: value => value ? sessionStorage.setItem('token', value) : sessionStorage.removeItem('token'),
};

/** Resolves to the answer, or to {error, message}. The error is 'offline' if the node did not answer. */
export async function get(route, parameters = {}) {
  const query = new URLSearchParams(Object.entries(parameters).filter(([, value]) => value !== undefined && value !== ''));
  try {
    const response = await fetch(`api/v1/${route}${query.size ? '?' + query : ''}`, {
      headers: token.get() ? {Authorization: 'Bearer ' + token.get()} : {},
      signal: AbortSignal.timeout(PATIENCE_MS),
    });
    return await response.json();
  } catch {
    return {error: 'offline', message: 'this node does not answer'};
  }
}

/** Returns a function like get, whose calls resolve to null if a later one has begun or cancel() was called meanwhile. */
export function latestOnly() {
  let calls = 0;
  const call = async (route, parameters) => {
    const mine = ++calls;
    const answer = await get(route, parameters);
    return mine === calls ? answer : null;
  };
  call.cancel = () => calls++;
  return call;
}
