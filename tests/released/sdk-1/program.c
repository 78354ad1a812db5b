/* A program of the SDK's first version, with that header beside it.  Neither may change, except by an upgrade step of CHANGELOG.md:
 * so far, the audience of its run.  It is also a difficult host: it calls from a thread with a small stack, gets a signal every 5 ms,
 * and leaves SIGPIPE fatal.
 * usage: released_sdk COUNT.wasm FOLDER, where the folder has an index.html and DSDN_HOME is funded */
#include "dsdn_sdk.h"

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/time.h>

/* Fails unless the call has succeeded, its result has the text, and its bytes of that name are as given. */
static void expect(dsdn_sdk_call *call, const char *text, const char *name, const char *bytes)
{
    size_t len = 0;
    const void *got = name ? dsdn_sdk_bytes(call, name, &len) : NULL;
    if (dsdn_sdk_code(call) != DSDN_SDK_OK || !strstr(dsdn_sdk_json(call), text) || !strstr(dsdn_sdk_progress(call), "\"percent\":100") ||
        (name && (len != strlen(bytes) || memcmp(got, bytes, len) != 0))) {
        fprintf(stderr, "expected %s, but got %s\n", text, dsdn_sdk_json(call));
        exit(1);
    }
    dsdn_sdk_free(call);
}

static void store(dsdn_sdk *net, const char *folder)
{
    char options[1024];
    expect(dsdn_sdk_upload(net, "{\"name\":\"first\"}", "one", 3), "\"size\":3", NULL, NULL);
    expect(dsdn_sdk_download(net, "{\"name\":\"first\"}"), "\"public\":false", "data", "one");
    expect(dsdn_sdk_put(net, "{\"bucket\":\"first\",\"key\":\"a\",\"flush\":false}", "two", 3), "\"copied\":1", NULL, NULL);
    expect(dsdn_sdk_flush(net, NULL), "\"conflicts\":0", NULL, NULL);
    expect(dsdn_sdk_get(net, "{\"bucket\":\"first\",\"key\":\"a\"}"), "\"key\":\"a\"", "data", "two");
    expect(dsdn_sdk_list(net, "{\"bucket\":\"first\"}"), "\"entries\":[{", NULL, NULL);
    expect(dsdn_sdk_remove(net, "{\"bucket\":\"first\",\"key\":\"a\"}"), "\"deleted\":1", NULL, NULL);
    snprintf(options, sizeof options, "{\"source\":\"%s\",\"destination\":\"dsdn://first\",\"dry_run\":true}", folder);
    expect(dsdn_sdk_sync(net, options), "\"copied\":1", NULL, NULL);
    snprintf(options, sizeof options, "{\"path\":\"%s\",\"name\":\"first-site\"}", folder);
    expect(dsdn_sdk_deploy(net, options), "\"name\":\"first-site\"", NULL, NULL);
}

static void compute(dsdn_sdk *net, const char *program)
{
    char options[1024];
    snprintf(options, sizeof options, "{\"program\":\"%s\",\"audience\":\"public\",\"args\":[\"a\"]}", program);
    dsdn_sdk_call *call = dsdn_sdk_run(net, options, "a b a", 5);
    const char *id = strstr(dsdn_sdk_json(call), "\"id\":\"");
    snprintf(options, sizeof options, "{\"workload\":\"%.64s\"}", id ? id + 6 : "");
    expect(call, "\"id\":", NULL, NULL);
    expect(dsdn_sdk_wait(net, options), "\"exit_code\":0", "output", "2 of 3 words are \"a\"\n");
    expect(dsdn_sdk_status(net, options), "\"state\":\"done\"", NULL, NULL);
    call = dsdn_sdk_cancel(net, options);
    if (dsdn_sdk_code(call) != 70 || !strstr(dsdn_sdk_json(call), "\"code\":\"INCOMPLETE\"")) exit(1);
    dsdn_sdk_free(call);
}

static void *use(void *self)
{
    char **arguments = self;
    sigset_t none;
    sigemptyset(&none);
    pthread_sigmask(SIG_SETMASK, &none, NULL);
    dsdn_sdk *net = dsdn_sdk_new();
    expect(dsdn_sdk_connect(net, NULL), "\"public_key\":", NULL, NULL);
    expect(dsdn_sdk_balance(net, NULL), "\"balance\":\"", NULL, NULL);
    store(net, arguments[2]);
    compute(net, arguments[1]);
    dsdn_sdk_close(net);
    return NULL;
}

static void on_alarm(int number)
{
    (void)number;
}

int main(int argc, char **argv)
{
    struct sigaction action = {.sa_handler = on_alarm};
    pthread_attr_t small;
    pthread_t thread;
    sigset_t all;
    if (argc != 3) return 2;
    sigaction(SIGALRM, &action, NULL);
    for (int number = 1; number <= SIGSYS; number++)
        if (number != SIGALRM) signal(number, SIG_DFL);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, NULL);
    setitimer(ITIMER_REAL, &(struct itimerval){{0, 5000}, {0, 5000}}, NULL);
    pthread_attr_init(&small);
    pthread_attr_setstacksize(&small, 64 << 10); /* where the system's minimum is larger, the default stays */
    if (pthread_create(&thread, &small, use, argv) || pthread_join(thread, NULL)) return 1;
    for (int number = 1; number <= SIGSYS; number++)
        if (number != SIGALRM && (sigaction(number, NULL, &action) != 0 || action.sa_handler != SIG_DFL)) return 3;
    printf("version %s works\n", dsdn_sdk_version());
    return 0;
}
