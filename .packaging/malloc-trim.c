// An addon for Node.js that exports `malloc_trim` of glibc as a function. The container image has it in place of
// ffi-rs, for whose 0.8 MB it has no room. core/supervisor/malloc-trim.ts says why the broker needs it.

#include <malloc.h>
#include <node_api.h>

static napi_value trim(napi_env env, napi_callback_info call) {
  malloc_trim(0);
  return NULL;
}

NAPI_MODULE_INIT() {
  napi_value function = NULL;
  napi_create_function(env, "trim", NAPI_AUTO_LENGTH, trim, NULL, &function);
  return function;
}
