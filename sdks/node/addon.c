/* addon.c: the functions of dsdn_sdk.h for index.js, which is their only caller.  They run on the JavaScript thread.  The work is done
 * on the library's own thread, so it takes none of the four threads that Node shares among file and DNS requests. */
#define NAPI_VERSION 8
#include <dlfcn.h>
#include <dsdn_sdk.h>
#include <node_api.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* A handle or a call.  index.js releases it explicitly; the garbage collector or the end of a Worker releases a forgotten one. */
struct resource {
    dsdn_sdk *sdk;
    dsdn_sdk_call *call;
};

static void clear(struct resource *r)
{
    if (r->call) dsdn_sdk_free(r->call);
    if (r->sdk) dsdn_sdk_close(r->sdk);
    *r = (struct resource){0};
}

static void finalize(napi_env env, void *resource, void *hint)
{
    (void)env, (void)hint;
    clear(resource);
    free(resource);
}

static napi_value fail(napi_env env, const char *message)
{
    napi_throw_error(env, NULL, message);
    return NULL;
}

static napi_value wrap(napi_env env, struct resource content)
{
    napi_value value;
    struct resource *r = malloc(sizeof *r);
    if (r) *r = content;
    if (r && napi_create_external(env, r, finalize, NULL, &value) == napi_ok) return value;
    clear(&content);
    free(r);
    return fail(env, "dsdn: out of memory");
}

/* Reads the arguments and returns the first, which is a resource.  After an exception it returns NULL. */
enum { ARGUMENTS_MAX = 4 };
static struct resource *unwrap(napi_env env, napi_callback_info info, napi_value argv[ARGUMENTS_MAX])
{
    size_t argc = ARGUMENTS_MAX;
    void *r = NULL;
    if (napi_get_cb_info(env, info, &argc, argv, NULL, NULL) != napi_ok || napi_get_value_external(env, argv[0], &r) != napi_ok)
        fail(env, "dsdn: not a handle or a call");
    return r;
}

/* Returns a copy that the caller frees, or NULL. */
static char *from_string(napi_env env, napi_value value)
{
    size_t len;
    char *text = napi_get_value_string_utf8(env, value, NULL, 0, &len) == napi_ok ? malloc(len + 1) : NULL;
    if (text) napi_get_value_string_utf8(env, value, text, len + 1, NULL);
    return text;
}

static napi_value to_string(napi_env env, const char *text)
{
    napi_value value = NULL;
    if (text) napi_create_string_utf8(env, text, NAPI_AUTO_LENGTH, &value);
    return value;
}

/* The node executable has its own copy of the variable `environ`.  With RTLD_DEEPBIND the library sees the C library's original, which
 * stays NULL, and `deploy` would run build tools without an environment.  So it gets a snapshot whenever the environment has changed.
 * Old snapshots are kept, because a call may be reading one. */
static void share_environment(void)
{
    void *program = dlopen(NULL, RTLD_LAZY);
    char ***live = dlsym(program, "environ");
    dlclose(program);
    if (!live || live == &environ || !*live) return;
    size_t cnt = 0;
    while (environ && environ[cnt] && environ[cnt] == (*live)[cnt]) cnt++;
    if (environ && environ[cnt] == (*live)[cnt]) return;
    while ((*live)[cnt]) cnt++;
    char **snapshot = calloc(cnt + 1, sizeof *snapshot);
    if (snapshot) environ = memcpy(snapshot, *live, cnt * sizeof *snapshot);
}

static napi_value create(napi_env env, napi_callback_info info)
{
    (void)info;
    return wrap(env, (struct resource){.sdk = dsdn_sdk_new()});
}

/* start(handle, operation, options, bytes).  The caller keeps `bytes`, a Uint8Array or undefined, until the call has ended. */
static napi_value start(napi_env env, napi_callback_info info)
{
    napi_value argv[ARGUMENTS_MAX];
    struct resource *r = unwrap(env, info, argv);
    if (!r) return NULL;
    share_environment();
    void *data = NULL;
    size_t len = 0;
    const void *content = NULL;
    if (napi_get_typedarray_info(env, argv[3], NULL, &len, &data, NULL, NULL) == napi_ok) content = len ? data : "";
    char *operation = from_string(env, argv[1]), *options = from_string(env, argv[2]);
    dsdn_sdk_call *call = operation && options ? dsdn_sdk_start(r->sdk, operation, options, content, len) : NULL;
    free(operation);
    free(options);
    return wrap(env, (struct resource){.call = call});
}

static napi_value code(napi_env env, napi_callback_info info)
{
    napi_value argv[ARGUMENTS_MAX], value = NULL;
    struct resource *r = unwrap(env, info, argv);
    if (r) napi_create_int32(env, dsdn_sdk_code(r->call), &value);
    return value;
}

static napi_value progress(napi_env env, napi_callback_info info)
{
    napi_value argv[ARGUMENTS_MAX];
    struct resource *r = unwrap(env, info, argv);
    return r ? to_string(env, dsdn_sdk_progress(r->call)) : NULL;
}

static napi_value json(napi_env env, napi_callback_info info)
{
    napi_value argv[ARGUMENTS_MAX];
    struct resource *r = unwrap(env, info, argv);
    return r ? to_string(env, dsdn_sdk_json(r->call)) : NULL;
}

/* bytes(call, name) returns a copy, because a Buffer is writable and outlives the call. */
static napi_value bytes(napi_env env, napi_callback_info info)
{
    napi_value argv[ARGUMENTS_MAX], value;
    struct resource *r = unwrap(env, info, argv);
    if (!r) return NULL;
    char *name = from_string(env, argv[1]);
    if (!name) return fail(env, "dsdn: out of memory");
    size_t len;
    const void *data = dsdn_sdk_bytes(r->call, name, &len);
    free(name);
    if (napi_create_buffer_copy(env, len, data ? data : "", NULL, &value) == napi_ok) return value;
    return fail(env, "dsdn: the data does not fit into a Buffer; download it to a file");
}

static napi_value interrupt(napi_env env, napi_callback_info info)
{
    napi_value argv[ARGUMENTS_MAX];
    struct resource *r = unwrap(env, info, argv);
    if (r) dsdn_sdk_interrupt(r->call);
    return NULL;
}

static napi_value release(napi_env env, napi_callback_info info)
{
    napi_value argv[ARGUMENTS_MAX];
    struct resource *r = unwrap(env, info, argv);
    if (r) clear(r);
    return NULL;
}

NAPI_MODULE_INIT()
{
    static const napi_property_descriptor functions[] = {
        {.utf8name = "create", .method = create},       {.utf8name = "start", .method = start},
        {.utf8name = "code", .method = code},           {.utf8name = "progress", .method = progress},
        {.utf8name = "json", .method = json},           {.utf8name = "bytes", .method = bytes},
        {.utf8name = "interrupt", .method = interrupt}, {.utf8name = "release", .method = release},
    };
    return napi_define_properties(env, exports, sizeof functions / sizeof *functions, functions) == napi_ok ? exports : NULL;
}
