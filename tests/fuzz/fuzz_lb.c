/*
 * tests/fuzz/fuzz_lb.c - any list of apps as HAProxy's configuration. Without raw labels, no app's
 * text may begin a line.
 */
#include "discovery/lb/claims.h"
#include "discovery/lb/haproxy.h"
#include "discovery/lb/versions.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct pk_strs *resolve(void *owner, const char *host)
{
	(void)host;
	return owner;
}

static void check_lines(const char *text)
{
	static const char *const starts[] = { "  ",        "\n",       "global\n", "defaults\n",
					      "frontend ", "backend ", "userlist " };

	while (*(text = strchr(text, '\n') + 1) != '\0') {
		bool known = false;

		for (size_t i = 0; i < PK_COUNT(starts); i++)
			known |= strncmp(text, starts[i], strlen(starts[i])) == 0;
		PK_ASSERT(known);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	json_t *apps = value_parse(pk_bytes(data, size), &PK_ERR_INIT);
	struct pk_strs ips = pk_strs_split("127.0.0.1", ",");
	struct services services = { 0 };
	struct haproxy_config config;
	struct lb_config cfg = { 0 };

	pk_opt_defaults(lb_settings.opts, lb_settings.opts_count, &cfg);
	pk_strs_add(&cfg.groups, pk_bytes_str("*"));
	int rc = lb_config_check(&cfg, NULL);
	PK_ASSERT(rc == 0);
	services_update(&services, apps, resolve, &ips);
	json_decref(claims_contested(apps, &cfg));
	for (int raw = 0; raw < 2; raw++) {
		cfg.raw_labels = raw;
		haproxy_config_init(&config,
				    &(struct haproxy_input){ .cfg = &cfg, .services = &services });
		if (!raw)
			check_lines(pk_buf_str(&config.text));
		json_decref(haproxy_config_held(pk_buf_str(&config.text)));
		haproxy_config_release(&config);
	}
	services_release(&services);
	json_t *known = json_object();
	json_decref(versions_attach(apps, known, &cfg, false));
	json_decref(known);
	json_decref(apps);
	pk_strs_release(&ips);
	pk_opt_release(lb_settings.opts, lb_settings.opts_count, &cfg);
	return 0;
}
