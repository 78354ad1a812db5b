/* call.c: the progress, result and error of a call. */
#include "sdks/c/private.h"

#include "client/explain.h"

#include <stdlib.h>

enum { WARNINGS_MAX = 100, SMALL_JSON_MAX = 8192 };

struct dsdn_sdk_call *sdk_call_new(struct dsdn_sdk *sdk)
{
    struct dsdn_sdk_call *call = calloc(1, sizeof *call);
    if (!call) return NULL;
    sdk->users++;
    call->sdk = sdk;
    call->code = DSDN_SDK_RUNNING;
    call->progress.stage = "starting";
    dsdn_text_init(&call->progress_json, SMALL_JSON_MAX, 0);
    dsdn_text_init(&call->warnings, SIZE_MAX / 2, 0);
    dsdn_text_init(&call->json, SIZE_MAX / 2, 0);
    dsdn_text_open(&call->json, '{');
    return call;
}

void dsdn_sdk_free(dsdn_sdk_call *call)
{
    if (!call || sdk_is_forked(call->sdk)) return;
    dsdn_sdk_interrupt(call);
    (void)dsdn_sdk_poll(call, -1);
    for (int i = 0; i < SDK_PARTS; i++) free(call->memory[i]);
    dsdn_free_result(call->result);
    dsdn_text_free(&call->json);
    dsdn_text_free(&call->warnings);
    dsdn_text_free(&call->progress_json);
    sdk_options_free(&call->options);
    sdk_release(call->sdk);
    free(call);
}

/* ---- progress ---- */

void sdk_stage(struct dsdn_sdk_call *call, const char *stage, unsigned from, unsigned to)
{
    pthread_mutex_lock(&call->sdk->lock);
    unsigned percent = call->progress.percent;
    call->progress = (struct sdk_progress){.stage = stage, .percent = percent > from ? percent : from, .from = from, .to = to};
    pthread_mutex_unlock(&call->sdk->lock);
}

static void on_progress(void *self, const struct dsdn_progress *now)
{
    struct dsdn_sdk *sdk = self;
    if (!sdk->current) return;
    struct sdk_progress *p = &sdk->current->progress;
    pthread_mutex_lock(&sdk->lock);
    double share = !now->total ? 0 : now->done < now->total ? (double)now->done / (double)now->total : 1;
    unsigned percent = p->from + (unsigned)(share * (p->to - p->from));
    if (percent > p->percent) p->percent = percent;
    p->done = now->done;
    p->total = now->total;
    (void)snprintf(p->text, sizeof p->text, "%s", now->text ? now->text : "");
    pthread_mutex_unlock(&sdk->lock);
}

/* Warnings are kept one after another, each with its zero byte. */
static void on_notice(void *self, enum dsdn_notice_level level, const char *text)
{
    struct dsdn_sdk *sdk = self;
    struct dsdn_sdk_call *call = sdk->current;
    if (!call) return;
    if (level == DSDN_NOTICE_WARNING && call->warning_cnt++ < WARNINGS_MAX) dsdn_text_put(&call->warnings, text, strlen(text) + 1);
    pthread_mutex_lock(&sdk->lock);
    (void)snprintf(call->progress.text, sizeof call->progress.text, "%s", text);
    pthread_mutex_unlock(&sdk->lock);
}

static bool is_cancelled(void *self)
{
    struct dsdn_sdk *sdk = self;
    return sdk->closing || (sdk->current && sdk->current->interrupted);
}

void sdk_callbacks(struct dsdn_sdk *sdk, struct dsdn_options *options)
{
    options->self = sdk;
    options->progress = on_progress;
    options->notice = on_notice;
    options->cancelled = is_cancelled;
}

const char *dsdn_sdk_progress(dsdn_sdk_call *call)
{
    static const char unknown[] = "{\"stage\":\"starting\",\"percent\":0,\"done\":0,\"total\":0,\"text\":\"\"}";
    if (!call || sdk_is_forked(call->sdk)) return unknown;
    struct dsdn_text *t = &call->progress_json;
    pthread_mutex_lock(&call->sdk->lock);
    bool succeeded = call->code == DSDN_SDK_OK;
    dsdn_text_clear(t);
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "stage", succeeded ? "done" : call->progress.stage);
    dsdn_text_member_u64(t, "percent", succeeded ? 100 : call->progress.percent);
    dsdn_text_member_u64(t, "done", succeeded ? call->progress.total : call->progress.done);
    dsdn_text_member_u64(t, "total", call->progress.total);
    dsdn_text_member_string(t, "text", succeeded ? "" : call->progress.text);
    dsdn_text_close(t, '}');
    const char *json = t->failed ? unknown : t->bytes;
    pthread_mutex_unlock(&call->sdk->lock);
    return json;
}

/* ---- the end ---- */

static void close_json(struct dsdn_sdk_call *call)
{
    const struct dsdn_text *warnings = &call->warnings;
    if (warnings->len && !warnings->failed) {
        dsdn_text_key(&call->json, "warnings");
        dsdn_text_open(&call->json, '[');
        for (size_t at = 0; at < warnings->len; at += strlen(warnings->bytes + at) + 1) dsdn_text_string(&call->json, warnings->bytes + at);
        dsdn_text_close(&call->json, ']');
    }
    dsdn_text_close(&call->json, '}');
}

int sdk_call_end(struct dsdn_sdk_call *call, int rc, const struct dsdn_error *error)
{
    if (rc) {
        struct dsdn_error why = *error;
        why.code = rc;
        dsdn_text_clear(&call->json);
        dsdn_text_open(&call->json, '{');
        client_explain_error(&call->json, &why, true);
    }
    close_json(call);
    return call->json.failed ? DSDN_E_NO_MEMORY : rc;
}

/* The call was running when the process forked, and this is the child, where no thread will end it. */
static bool is_orphaned(const struct dsdn_sdk_call *call)
{
    return call->code == DSDN_SDK_RUNNING && sdk_is_forked(call->sdk);
}

int dsdn_sdk_code(dsdn_sdk_call *call)
{
    if (!call) return DSDN_E_NO_MEMORY;
    return is_orphaned(call) ? DSDN_E_USAGE : call->code;
}

/* The errors of calls whose own JSON cannot be used. */
static char no_memory[SMALL_JSON_MAX], orphaned[SMALL_JSON_MAX];

/* Does not allocate: the text has its buffer from the start, and its limit keeps it from growing. */
static void describe(char (*json)[SMALL_JSON_MAX], int code, const char *message)
{
    struct dsdn_text t = {.bytes = *json, .cap = sizeof *json, .max = sizeof *json / 2};
    struct dsdn_error error = DSDN_ERROR_INIT;
    dsdn_fail(&error, code, "%s", message);
    dsdn_text_open(&t, '{');
    client_explain_error(&t, &error, true);
    dsdn_text_close(&t, '}');
}

static void describe_errors(void)
{
    describe(&no_memory, DSDN_E_NO_MEMORY, "out of memory for a handle, a call or its result");
    describe(&orphaned, DSDN_E_USAGE, "the call continues in the parent process; connect again after a fork");
}

const char *dsdn_sdk_json(dsdn_sdk_call *call)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    if (dsdn_sdk_code(call) == DSDN_SDK_RUNNING) return NULL;
    pthread_once(&once, describe_errors);
    if (!call) return no_memory;
    if (is_orphaned(call)) return orphaned;
    return call->json.failed ? no_memory : call->json.bytes;
}

/* ---- bytes ---- */

void sdk_give(struct dsdn_sdk_call *call, const char *name, const void *bytes, size_t len, void *memory)
{
    int i = call->parts[0].name != NULL;
    call->parts[i].name = name;
    call->parts[i].bytes = (struct dsdn_view){bytes, len};
    call->memory[i] = memory;
}

const void *dsdn_sdk_bytes(dsdn_sdk_call *call, const char *name, size_t *len)
{
    *len = 0;
    for (int i = 0; call && call->code != DSDN_SDK_RUNNING && i < SDK_PARTS; i++) {
        if (!name || !call->parts[i].name || strcmp(call->parts[i].name, name) != 0) continue;
        *len = call->parts[i].bytes.len;
        return *len ? call->parts[i].bytes.bytes : NULL;
    }
    return NULL;
}
