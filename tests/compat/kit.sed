# A restarted replica resumes its stored id only once all members have answered.
s/all\["bert"\]\.self\(\)/joinery_stored_id_of(all["bert"])/
