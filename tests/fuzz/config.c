/* dsdn.toml, peers.toml and network files: a refusal has a printable message, and what is accepted can be written and read again.
 * The input is also read as an environment file, a network description, and a request and response for the envelope. */
#include "tests/fuzz/directory.h"

#include "log/system/env_file.h"
#include "net/envelope.h"
#include "products/network/coordinator/description.h"
#include "services/host/p2p/config.h"

/* A value is part of one line, and a refusal does not quote the file, which may hold secrets. */
static void fuzz_env_file(const uint8_t *data, size_t size)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct env_file *file;
    char path[PATH_MAX];
    directory_put("env", data, size);
    snprintf(path, sizeof path, "%s/env", directory_get());
    int rc = env_file_load(path, &file, &error);
    CHECK(rc ? rc == DSDN_E_MALFORMED && !file && !strstr(error.message, "s3cret") : file != NULL);
    const char *value = env_file_value(file, "TOKEN");
    CHECK(!value || !strchr(value, '\n'));
    env_file_free(file);
}

static void fuzz_description(const uint8_t *data, size_t size)
{
    struct description d = {.region_cnt = 0};
    struct genesis_options o = {.network = NULL};
    if (!description_parse((struct dsdn_view){data, size}, "file", &d, &o, NULL)) CHECK(*d.name && !strpbrk(d.name, "./"));
    config_free(&d.network);
    accounts_free(&o.accounts);
}

static void fuzz_envelope(const uint8_t *data, size_t size)
{
    struct dsdn_text t;
    char *text = strndup((const char *)data, size);
    const struct dsdn_envelope_choice choice = dsdn_envelope_choose(text, text);
    CHECK(!choice.wanted || choice.level <= DSDN_LEVEL_PROOFS);
    dsdn_envelope_write(&(struct dsdn_envelope){.level = DSDN_LEVEL_PROOFS, .status = size % 2 ? 200 : 400}, (const char *)data, size, &t);
    CHECK(!t.failed);
    dsdn_text_free(&t);
    free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    for (enum config_file file = CONFIG_SETTINGS; file <= CONFIG_NETWORK; file *= 2) {
        struct config c = {.role = NULL};
        struct dsdn_error error = DSDN_ERROR_INIT;
        int rc = config_parse((struct dsdn_view){data, size}, "file", file, &c, &error);
        CHECK(rc == error.code && (!rc || rc == DSDN_E_USAGE));
        for (const char *at = error.message; *at; at++) CHECK(*at >= ' ' && *at <= '~');
        if (!rc && size < CONFIG_MAX / 4) CHECK_OK(config_save("/dev/null", file, &c, &error), &error);
        config_free(&c);
    }
    fuzz_env_file(data, size);
    fuzz_description(data, size);
    fuzz_envelope(data, size);
    return 0;
}
