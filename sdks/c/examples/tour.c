/* A tour of the SDK.  Usage: tour COUNT.wasm, where the module is built from sdks/tour/count.c.
 *
 *     cc tour.c $(pkg-config --cflags --libs dsdn-sdk jansson) -o tour */
#include <dsdn_sdk.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Returns the result or the error of a call, and ends the program unless the call has ended as expected. */
static json_t *outcome(dsdn_sdk_call *call, int should_fail)
{
    if ((dsdn_sdk_poll(call, -1) != DSDN_SDK_OK) == should_fail) return json_loads(dsdn_sdk_json(call), 0, NULL);
    fprintf(stderr, "%s\n", dsdn_sdk_json(call));
    exit(1);
}

static const char *text_of(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

static long long number_of(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

static void finish(dsdn_sdk_call *call, json_t *json)
{
    json_decref(json);
    dsdn_sdk_free(call);
}

static void store(dsdn_sdk *net, const char *text)
{
    size_t len;
    dsdn_sdk_call *call = dsdn_sdk_upload(net, "{\"name\": \"tour.txt\"}", text, strlen(text));
    json_t *file = outcome(call, 0);
    printf("uploaded %s: %lld bytes, %s\n", text_of(file, "name"), number_of(file, "size"),
           json_is_true(json_object_get(file, "public")) ? "public" : "encrypted");
    finish(call, file);

    call = dsdn_sdk_download(net, "{\"name\": \"tour.txt\"}");
    file = outcome(call, 0);
    const char *data = dsdn_sdk_bytes(call, "data", &len);
    printf("downloaded: %.*s\n", (int)len, data);
    finish(call, file);
}

/* Writes the options that name the new workload. */
static void submit(dsdn_sdk *net, const char *program, const char *input, char workload[100])
{
    json_t *options = json_pack("{s:s, s:s, s:[s]}", "program", program, "audience", "public", "args", "the");
    char *text = json_dumps(options, 0);
    dsdn_sdk_call *call = dsdn_sdk_run(net, text, input, strlen(input));
    json_t *submitted = outcome(call, 0);
    snprintf(workload, 100, "{\"workload\": \"%s\"}", text_of(submitted, "id"));
    finish(call, submitted);
    free(text);
    json_decref(options);
}

static void await(dsdn_sdk *net, const char *workload)
{
    size_t len;
    dsdn_sdk_call *call = dsdn_sdk_start(net, "wait", workload, NULL, 0);
    json_t *progress = NULL;
    for (int state = DSDN_SDK_RUNNING; state == DSDN_SDK_RUNNING;) { /* a program would draw a bar here */
        state = dsdn_sdk_poll(call, 100);
        json_decref(progress);
        progress = json_loads(dsdn_sdk_progress(call), 0, NULL);
    }
    printf("progress: %lld%% %s\n", number_of(progress, "percent"), text_of(progress, "stage"));
    json_decref(progress);

    json_t *result = outcome(call, 0);
    const char *output = dsdn_sdk_bytes(call, "output", &len);
    printf("exit code %lld: %.*s", number_of(result, "exit_code"), (int)len, output);
    finish(call, result);
}

static void cancel(dsdn_sdk *net, const char *workload)
{
    static const char zeros[1 << 20];
    dsdn_sdk_call *call = dsdn_sdk_start(net, "upload", "{\"name\": \"large.bin\"}", zeros, sizeof zeros);
    dsdn_sdk_interrupt(call); /* any thread may do this */
    json_t *error = outcome(call, 1);
    if (strcmp(text_of(error, "code"), "INTERRUPTED") == 0) puts("cancelled an upload");
    finish(call, error);

    call = dsdn_sdk_cancel(net, workload);
    error = outcome(call, 1);
    printf("too late to cancel the workload: %s\n", text_of(error, "code"));
    finish(call, error);
}

static void fail(dsdn_sdk *net)
{
    dsdn_sdk_call *call = dsdn_sdk_download(net, "{\"name\": \"missing.txt\"}");
    json_t *error = outcome(call, 1);
    printf("error: %s\n", text_of(error, "code"));
    printf("en: %s %s\n", text_of(error, "message_en"), text_of(error, "suggestion_en"));
    printf("id: %s %s\n", text_of(error, "message_id"), text_of(error, "suggestion_id"));
    finish(call, error);
}

int main(int argc, char **argv)
{
    const char *text = "the cat and the hat";
    char workload[100];
    if (argc != 2) {
        fputs("usage: tour COUNT.wasm\n", stderr);
        return 2;
    }
    dsdn_sdk *net = dsdn_sdk_new();
    dsdn_sdk_call *call = dsdn_sdk_connect(net, NULL);
    finish(call, outcome(call, 0));
    store(net, text);
    submit(net, argv[1], text, workload);
    await(net, workload);
    cancel(net, workload);
    fail(net);
    dsdn_sdk_close(net);
    return 0;
}
