/* Intents, deployment records, .env files, pages and the output of handlers: an error, or a value that is safe to use. */
#include "tests/fuzz/fuzz.h"

#include "products/compute/client/deploy/html.h"
#include "products/compute/client/deploy/record.h"
#include "products/compute/client/deploy/service/service.h"
#include "products/compute/client/images/oci_format.h"
#include "products/compute/handler/cgi.h"
#include "products/compute/handler/logbook.h"

static void check_intent(const uint8_t *data, size_t size)
{
    struct intent intent;
    if (intent_parse(data, size, &intent, NULL)) return;
    CHECK(intent.type <= INTENT_SERVICE && intent.priority <= INTENT_HIGH && intent.visibility <= INTENT_PUBLIC);
    if (intent.type) CHECK(intent_compile(intent).encrypted == (intent.visibility != INTENT_PUBLIC));
}

static void check_record(const uint8_t *data, size_t size)
{
    struct deployment d, again;
    struct dsdn_text t;
    if (record_read(data, size, &d, NULL)) return;
    dsdn_text_init(&t, DEPLOY_RECORD_MAX, 0);
    record_write(&d, &t);
    CHECK(!record_read((uint8_t *)t.bytes, t.len, &again, NULL) && again.time_ms == d.time_ms && !strcmp(again.ending, d.ending));
    dsdn_text_free(&t);
}

static void check_page(const uint8_t *data, size_t size)
{
    char *page = strndup((const char *)data, size), value[HTML_VALUE_CAP];
    struct html_tag tag;
    CHECK(page && strlen(html_title(page, value)) <= size);
    for (const char *at = page; html_next_tag(&at, &tag);)
        CHECK(tag.content <= at && strlen(html_attribute(&tag, "a", value)) < (size_t)(tag.content - tag.name));
    free(page);
}

static void check_dotenv(const uint8_t *data, size_t size)
{
    char *text = strndup((const char *)data, size);
    struct word_list variables = {0}, doubtful = {0};
    CHECK(text);
    (void)dotenv_parse(text, &variables, &doubtful, NULL);
    CHECK(doubtful.cnt <= variables.cnt);
    word_list_free(&doubtful);
    for (size_t i = 0; i < variables.cnt; i++) CHECK(strchr(variables.items[i] + 1, '=') && strlen(variables.items[i]) <= size);
    word_list_free(&variables);
    free(text);
}

static void check_value(const char *value)
{
    for (; *value; value++) CHECK((uint8_t)*value >= ' ');
}

static void check_response(const uint8_t *data, size_t size)
{
    static struct cgi_response r;
    if (cgi_response_read((struct dsdn_view){data, size}, &r, NULL)) return;
    CHECK(r.status >= 200 && r.status <= 599 && r.body.len < size);
    check_value(r.type);
    for (size_t i = 0; i < r.field_cnt; i++) {
        check_value(r.fields[i].value);
        if (!strcmp(r.fields[i].name, "Location")) CHECK(strspn(r.fields[i].value, "/\\") == 1);
    }
}

static void check_container_image(const uint8_t *data, size_t size)
{
    struct local_image image = {0};
    json_t *document = json_loadb((const char *)data, size, 0, NULL);
    const json_t *layer = json_array_get(json_object_get(document, "layers"), 0);
    const char *chosen = oci_index_choose(document);
    CHECK(!chosen || strlen(chosen) == 64);
    if (!oci_manifest_check(document, NULL) && layer) CHECK(oci_descriptor_hash(layer) != NULL);
    if (!oci_config_read(document, &image, NULL)) CHECK(*image.folder == '/');
    local_image_free(&image);
    json_decref(document);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct logbook logbook;
    check_intent(data, size);
    check_record(data, size);
    check_page(data, size);
    check_dotenv(data, size);
    check_container_image(data, size);
    check_response(data, size);
    CHECK(logbook_add(&logbook, (const char *)data, size) <= logbook.len && logbook.len <= LOGBOOK_BYTES);
    return 0;
}
