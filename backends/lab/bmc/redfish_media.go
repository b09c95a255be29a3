package bmc

func (q *request) mediaList() {
	q.collection("VirtualMediaCollection.VirtualMediaCollection", "Virtual Media", "CD")
}

func (q *request) media() {
	image, _ := q.bmc.image.Load().(string)
	actions := object{}
	for _, name := range []string{"VirtualMedia.InsertMedia", "VirtualMedia.EjectMedia"} {
		actions["#"+name] = object{"target": q.URL.Path + "/Actions/" + name}
	}
	q.resource("VirtualMedia.v1_3_0.VirtualMedia", "CD", "Virtual CD", object{"MediaTypes": []string{"CD", "DVD"}, "Image": image, "Inserted": image != "", "Actions": actions})
}

func (q *request) insertMedia() {
	var body struct {
		Image                    string
		Inserted, WriteProtected bool
	}
	if q.body(&body) {
		q.bmc.image.Store(body.Image)
		q.done()
	}
}

func (q *request) ejectMedia() {
	q.bmc.image.Store("")
	q.done()
}
