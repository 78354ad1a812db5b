/* sdk_call.h: runs the SDK's operations on the test's thread.  JSON is written with single quotes here.
 * Include it after cmocka.  Static functions only. */
#ifndef DSDN_TESTS_SDK_CALL_H
#define DSDN_TESTS_SDK_CALL_H

#include "sdks/c/private.h"

#include <unistd.h>

static struct dsdn_sdk sdk = {.users = 1, .lock = PTHREAD_MUTEX_INITIALIZER};

static inline const char *quoted(const char *text)
{
    static char json[1024];
    (void)snprintf(json, sizeof json, "%s", text);
    for (char *at = json; (at = strchr(at, '\''));) *at = '"';
    return json;
}

static inline void forget_call(void)
{
    if (sdk.current) sdk.current->code = DSDN_SDK_OK;
    dsdn_sdk_free(sdk.current);
    sdk.current = NULL;
}

/* Runs the current call, which is new or has returned SDK_LATER. */
static inline int resume_call(void)
{
    static int (*const operations[])(struct dsdn_sdk_call *, struct dsdn *, struct dsdn_error *) = {
#define X(NAME, name) sdk_##name,
        SDK_OPERATIONS(X)
#undef X
    };
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = operations[sdk.current->options.operation](sdk.current, sdk.client, &why);
    if (rc != SDK_LATER) rc = sdk_call_end(sdk.current, rc, &why);
    sdk.current->code = rc;
    return rc;
}

static inline int call_with(const char *operation, const char *options, const char *bytes)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    forget_call();
    sdk.process = getpid();
    sdk.current = sdk_call_new(&sdk);
    sdk.current->input = (struct dsdn_view){(const uint8_t *)bytes, strlen(bytes)};
    if (sdk_options_read(&sdk.current->options, operation, quoted(options), *bytes, &why))
        fail_msg("%s", why.message);
    return resume_call();
}

static inline int call(const char *operation, const char *options)
{
    return call_with(operation, options, "");
}

static inline bool result_has(const char *part)
{
    return strstr(sdk.current->json.bytes, quoted(part)) != NULL;
}

static inline bool progress_has(const char *part)
{
    return strstr(dsdn_sdk_progress(sdk.current), quoted(part)) != NULL;
}

static inline bool bytes_are(const char *name, const char *text)
{
    size_t len;
    const void *bytes = dsdn_sdk_bytes(sdk.current, name, &len);
    return len == strlen(text) && (len ? memcmp(bytes, text, len) == 0 : !bytes);
}

#define returns(part, rc)       assert_call((rc), DSDN_OK, (part), __FILE__, __LINE__)
#define reports(code, part, rc) assert_call((rc), DSDN_E_##code, (part), __FILE__, __LINE__)
static inline void assert_call(int rc, int wanted, const char *part, const char *file, int line)
{
    if (rc == wanted && result_has(part)) return;
    print_error("expected %s with %s, but got %s\n", dsdn_error_name(wanted), part, sdk.current->json.bytes);
    _fail(file, line);
}

#endif
