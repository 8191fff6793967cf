#include "trust/balancers_io.h"

#include "base/opt.h"

bool balancers_are_all(const char *setting)
{
	struct pk_strs words = pk_strs_split(setting, ", ");
	bool are_all = setting == NULL || pk_strs_has(&words, "all");

	pk_strs_release(&words);
	return are_all;
}

static bool is_meant(const char *word, const struct trust_cluster *cluster,
		     const struct net_stream *peer)
{
	if (strcmp(word, "control") != 0 && strcmp(word, BALANCERS_UNDECIDED) != 0)
		return net_stream_peer_has_name(peer, word);
	for (size_t i = 0; i < cluster->control_count; i++)
		if (net_stream_peer_has_name(peer, cluster->controls[i]))
			return true;
	return false;
}

bool balancers_include(const char *setting, const struct trust *t, const struct net_http_req *r)
{
	const struct net_stream *peer = net_http_stream(r);
	struct pk_strs words = pk_strs_split(setting, ", ");
	bool is_chosen = !trust_enforces(t) || balancers_are_all(setting);

	for (size_t i = 0; !is_chosen && peer != NULL && i < words.count; i++)
		is_chosen = is_meant(words.items[i], trust_cluster(t), peer);
	pk_strs_release(&words);
	return is_chosen;
}
